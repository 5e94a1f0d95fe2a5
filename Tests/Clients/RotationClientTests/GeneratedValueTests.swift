import Crypto
import Testing

@testable import RotationClient

struct GeneratedValueTests {
    private func refusal(_ value: String, member: String? = nil) -> String? {
        GeneratedValue.refusal(toReplace: SecretBytes(utf8: value), member: member)
    }

    @Test(arguments: [
        "postgres://app:hunter2@db/shop", "\u{FEFF} https://hooks.example.org/hunter2\n",
        "jdbc:mysql://db/shop?password=hunter2",
        #"{"password": "hunter2"}"#, "\u{FEFF}{}\n", #"["hunter2"]"#,
    ])
    func `a URL or a JSON structure is kept, and not quoted`(value: String) throws {
        #expect(try !#require(refusal(value)).contains("hunter2"))
    }

    @Test(arguments: ["", "first", "12345", "true", #""quoted""#, "{a;pwd=[x]}", "[(x", "a b://c"])
    func `any other value is replaced`(value: String) { #expect(refusal(value) == nil) }

    @Test func `a member is judged by itself`() {
        let value = #"{"token": "first", "pin": 1, "url": "redis://:a@cache", "login": {"user": "app"}}"#
        #expect(refusal(value, member: "token") == nil && refusal(value, member: "pin") == nil)
        #expect(refusal(value, member: "url") != nil && refusal(value, member: "login") != nil)
    }
}

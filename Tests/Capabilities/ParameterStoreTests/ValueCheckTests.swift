import CPCRE2
import Testing

@testable import API
@testable import Crypto
@testable import ParameterStore
@testable import State

@Suite("Validating values and policies")
struct ValueCheckTests {
    private func verdict(_ pattern: String, _ text: String) -> PatternVerdict {
        Array(text.utf8).withUnsafeBytes { JavaPattern(pattern)?.match(on: $0) ?? .malformed }
    }

    @Test(arguments: [
        (#"\d+"#, "12", "12\n"), ("a|ab", "ab", "abc"), ("(?=.*[A-Z]).{3}", "aBc", "abc"),
        (#"\u00e9\p{Alpha}"#, "éa", "éé"),
        (#"[\p{Digit}x]\P{Space}"#, "1a", "1 "), (#"\Q[&&(*\E"#, "[&&(*", "a"), ("[]a]+", "]a", "b"),
        (#"\[a&&b"#, "[a&&b", "a"), (".", "😀", "\r"),
    ])
    func `patterns have Java's semantics`(pattern: String, good: String, bad: String) {
        #expect(verdict(pattern, good) == .matches && verdict(pattern, bad) == .differs)
    }

    @Test(arguments: [
        (#"^[\w-.]+$"#, "a-b.c", "a b"), (#"[\w-_]+"#, "a-_", "!"), (#"[\p{Alnum}-_]+"#, "a-1", "é"),
        (#"[\p{L}-0]+"#, "é-0", "1"),
        (#"[\pL-0]+"#, "é-0", "1"), (#"\p{IsAlphabetic}+"#, "aé", "1"), (#"\p{IsLatin}\p{IsLu}"#, "aÉ", "aé"),
        (#"\p{InBasicLatin}+"#, "a1", "é"),
        (#"[\P{InBasicLatin}a]+"#, "éa", "b"), ("(?iu)é", "É", "e"), (#"(?U)\w+"#, "é", "!"), (#"\0101"#, "A", "a"),
        (#"\uD83D\uDE00"#, "😀", "a"),
        (".*(?<!xa{1,3})b", "xaaaab", "xaab"), ("([a-z0-9]|-){1,1024}", "a-b", "a_b"), ("(a|ab){1,40}c", "aabc", "c"),
        ("(?<n>a){33}", String(repeating: "a", count: 33), "a"),
        (#"(a)(b){1,40}\2"#, "abb", "aba"), ("(?i:a)b{2,}", "Abb", "ABB"),
    ])
    func `common Java patterns are translated`(pattern: String, good: String, bad: String) {
        #expect(verdict(pattern, good) == .matches && verdict(pattern, bad) == .differs)
    }

    @Test func `a pattern applies to each list item, unless the stored list only matches as a whole`() {
        func admits(_ value: String, _ pattern: String, over former: String? = nil) -> Bool {
            let settings = ParameterSettings(
                type: .stringList, tier: .standard, keyID: nil, allowedPattern: pattern, dataType: .text)
            return
                (try? settings.validate(SecretBytes(utf8: value), previousList: former.map { SecretBytes(utf8: $0) }))
                != nil
        }
        #expect(
            admits("80,443", "^[0-9]+$") && !admits("80,,443", "^[0-9]+$")
                && !admits("https://a,http://b", "^https://.*$"))
        #expect(!admits("https://a,http://b", "^https://.*$", over: "https://a"))
        #expect(admits("c,d", "^.,.$", over: "a,b") && !admits("c,d", "^.,.$") && !admits("cc,d", "^.,.$", over: "a,b"))
    }

    @Test(arguments: ["(", "[a", "a\\", "[a-z&&[^b]]", "[a[b]]", "a(*ACCEPT)", #"\u12"#, #"\C"#])
    func `a malformed or untranslatable pattern is refused`(pattern: String) {
        #expect(verdict(pattern, "a") == .malformed)
    }

    /// The second pattern takes few steps, but each step scans the whole text.
    @Test(arguments: [#"(a+)+\d"#, #"(?:(?=a*+!)a|(?=a*+!)a)*\d"#])
    func `a runaway pattern is aborted`(pattern: String) {
        #expect(verdict(pattern, String(repeating: "a", count: 8_000) + "!") == .tooCostly)
    }

    @Test(arguments: [
        (DataType.hostname, "a-1.example.org.", "a-.org"), (.email, "a.b@example.org", "a@"), (.float, "-1.5e3", "1e"),
        (.binary, "YWI=", "YWI"),
        (.ipv4Address, "192.0.2.1", "192.0.2.1\0"), (.ipv6Address, "2001:db8::1", "192.0.2.1"),
        (.url, "https://a/b", "a/b"),
        (.json, #"{"a":[1]}"#, "[1,]"), (.jsonc, "{\"//\\\"\":[1,/* ] */],} // end", "1 /*"),
        (.region, "us-gov-west-1", "west"),
    ])
    func `each data type accepts only valid values`(type: DataType, good: String, bad: String) {
        #expect(
            type.accepts(SecretBytes(utf8: good), isList: false) && !type.accepts(SecretBytes(utf8: bad), isList: false)
        )
    }

    @Test func `only a reference to a parameter counts as nesting`() {
        let nests = ["a{{ssm:x}}", "{{{ ssm-secure:x}}", "{{ .Values.x }}", "{{ssm:", "{"].map {
            Array($0.utf8).withUnsafeBytes(PutRequest.containsParameterReference)
        }
        #expect(nests == [true, true, false, false, false])
    }

    @Test func `policies are normalized, and invalid ones are refused`() throws {
        func policy(_ type: String, _ attributes: String) -> String {
            #"{"Type":"\#(type)","Version":"1.0","Attributes":{\#(attributes)}}"#
        }
        func read(_ text: String) throws -> [String] {
            try ParameterPolicy.parseList("[\(text)]", now: Timestamp(millisecondsSince1970: 1)).map(\.text)
        }
        #expect(
            try read(policy("Expiration", #""Timestamp":"2030-01-01T01:00:00.000+01:00""#)) == [
                policy("Expiration", #""Timestamp":"2030-01-01T00:00:00Z""#)
            ])
        #expect(try read("{}") == [])
        for attributes in [
            #""After":"0","Unit":"Days""#, #""After":"1","Unit":"Weeks""#, #""After":"1","Unit":"Days","Before":"1""#,
        ] {
            #expect(throws: APIError.self) { try read(policy("NoChangeNotification", attributes)) }
        }
        #expect(throws: APIError.self) { try read(policy("Expiration", #""Timestamp":"1970-01-01T00:00:00Z""#)) }
    }
}

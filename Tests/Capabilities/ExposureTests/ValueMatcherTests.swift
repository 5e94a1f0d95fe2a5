import Crypto
import Testing

@testable import Exposure

struct ValueMatcherTests {
    private func matches(_ input: String, in stored: String, isStringList: Bool = false) throws -> [String] {
        try #require(ValueMatcher(SecretBytes(utf8: input)))
            .matches(in: SecretBytes(utf8: stored), isStringList: isStringList).map { "\($0.path) \($0.kind.rawValue)" }
    }

    @Test(arguments: [
        ("hunter2\n", "hunter2", " equal"),
        ("\u{FEFF}hunter2\r\n", "hunter2\n", " equal"),
        ("a\0b\0c\0\r\0\n\0", "abc", " equal"),
        ("line one\r\nline two\r\n", "line one\nline two", " equal"),
        ("p@ss/word", "postgres://app:p%40ss%2fword@db/shop", " contains"),
        ("p%40ss%2Fword", "p@ss/word", " equal"),
        (#"a\u0026b\"c\\"#, #"a&b"c\"#, " equal"),
        (#"line one\r\nline two\n"#, "line one\nline two", " equal"),
        (#"{"msg": "login with hunter\u0026hunter"}"#, "hunter&hunter", " within-input"),
        (#"C:\path"#, #"C:\path"#, " equal"),
        ("100%41", "x100%41x", " contains"),
        ("aHVudGVyMmh1bnRlcjI=", "hunter2hunter2", " equal"),
        ("hunter2hunter2", #"{"data": "aHVudGVyMmh1bnRlcjI="}"#, "data equal"),
        ("pä\"ss", #"{"db": {"logins": [{"password": "p\u00e4\"ss"}]}}"#, "db.logins[0].password equal"),
        ("a\"b", #"{"config": "{\"key\": \"a\\\"b\"}"}"#, "config.key equal"),
        ("48151623", #"{"pin": 48151623}"#, "pin equal"),
        ("token-1", #"{"token-1": true}"#, " contains"),
        ("hunter2", #"{"a": "hunter2", "a": "twice"}"#, " contains"),
        (
            "postgres://app:hunter2hunter2@db.example.org/shop",
            #"{"host": "db.example.org", "password": "hunter2hunter2"}"#, "password within-input"
        ),
    ])
    func findsEachForm(input: String, stored: String, expected: String) throws {
        #expect(try matches(input, in: stored) == [expected])
    }

    @Test(arguments: [
        ("hunter2", "hunter"), ("hunter2", "Hunter2"), ("aab", "aaaa"), ("hunter2", ""), ("x", "{}"), ("ab", "%"),
        (#"\n"#, "text"),
        ("a longer text", #"{"short": "text", "empty": ""}"#),
    ])
    func ignoresOtherValues(input: String, stored: String) throws {
        #expect(try matches(input, in: stored).isEmpty)
    }

    @Test func namesEveryMatchingListItem() throws {
        #expect(try matches("key", in: "key,,other,a-key", isStringList: true) == ["[0] equal", "[3] contains"])
    }

    @Test func refusesAnInputOfWhitespace() { #expect(ValueMatcher(SecretBytes(utf8: " \r\n")) == nil) }
}

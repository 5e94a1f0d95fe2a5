import Crypto
import Encodings
import SeededRandom
import Testing
import ValueScanning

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
        ("hunter2hunter2", "aHVudGVyMmh1bnRlcjIK\n", " equal"),
        ("aHVudGVyMmh1\nbnRlcjI=\n", "hunter2hunter2", " equal"),
        ("hunter2hunter2", "key: |\n  aHVudGVyMmh1\n  bnRlcjI=\n", " contains"),
        ("Basic YXBwOmh1bnRlcjJodW50ZXIy", "hunter2hunter2", " within-input"),
        ("a&b/c", #"{"a": "a\u0026b\/c", "a": 1}"#, " contains"),
        ("a b+c", "https://host/?password=a+b%2Bc", " contains"),
        ("it's", "password: 'it''s'", " contains"),
        ("abc", "x\0a\0b\0c\0", " contains"),
        ("pa$word", "PASSWORD: pa$$word", " contains"),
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

    @Test(arguments: 0..<3, 0..<4)
    func findsBase64AtEveryAlignment(bytesBefore: Int, digitsBefore: Int) throws {
        let encoded = Base64URL.encode(Array(repeating: 0xFE, count: bytesBefore) + "hunter2?>~!".utf8)
        let stored = "Basic " + String(repeating: "x", count: digitsBefore) + encoded
        #expect(try matches("hunter2?>~", in: stored) == [" contains"])
        #expect(try matches("hunter2?>}", in: stored).isEmpty)
    }

    @Test func searchesAgreeWithTheStandardLibraryOnRepetitiveTexts() {
        var random = SplitMix(seed: 1)
        func text(_ count: Int) -> String {
            String((0..<count).map { _ in Int.random(in: 0..<4, using: &random) == 0 ? "b" : "a" })
        }
        for _ in 0..<300 {
            let (whole, part) = (text(80), text(9))
            let (wholeBytes, partBytes) = (SecretBytes(utf8: whole), SecretBytes(utf8: part))
            #expect(wholeBytes.contains(partBytes) == whole.contains(part))
            #expect(SubstringIndex([wholeBytes]).contains(partBytes) == whole.contains(part))
        }
    }

    @Test(arguments: sampled(1...8))
    func malformedTextIsFoundAndStaysExposed(seed: UInt64) throws {
        var random = SplitMix(seed: seed)
        let pieces: [Substring] =
            #"\ \u \U d83d FFFFFFFF % &# x ; ' " :// @ @tcp( : = , / < </ > [ ] # + . eyJ host 1 a_ ä -----"#
            .split(separator: " ") + [" ", "\n", "\r", "\0", "-----BEGIN A-----", "-----END "]
        for _ in 0..<50 {
            let noise = (0..<12).compactMap { _ in pieces.randomElement(using: &random) }.joined()
            let (key, stored) = ("q8Zr4LmX0vTb7NcW", "q8Zr4LmX0vTb7NcW\n" + noise)
            #expect(try !matches(key, in: stored).isEmpty)
            let prints = [key, stored].map { ValueFingerprints(ValueField.all(in: SecretBytes(utf8: $0))) }
            #expect(prints[1].isPartlyContained(in: prints[0]))
        }
    }

    @Test func namesEveryMatchingListItem() throws {
        #expect(try matches("key", in: "key,,other,a-key", isStringList: true) == ["[0] equal", "[3] contains"])
    }

    @Test func refusesAnInputOfWhitespace() { #expect(ValueMatcher(SecretBytes(utf8: " \r\n")) == nil) }
}

import AgentConfig
import Crypto
import SeededRandom
import Testing

@testable import Launcher

struct MaskingTests {
    private func masker(_ values: String..., name: String = "PASSWORD") -> StreamMasker {
        let named = values.map { NamedValue(SecretBytes(utf8: $0), names: [name]) }
        return StreamMasker(PatternMatcher(named.flatMap(MaskPatterns.patterns)))
    }

    /// Masks the text in one piece, and checks that single bytes give the same result.
    private func masked(_ text: String, by masker: StreamMasker) -> String {
        var (whole, split) = (masker, masker)
        let output = whole.read(text.utf8) + whole.finish()
        let splitOutput = text.utf8.flatMap { split.read([$0]) } + split.finish()
        #expect(splitOutput == output)
        return String(decoding: output, as: UTF8.self)
    }

    @Test(arguments: [
        ("s3cret", "a s3cret, s3crets3cret s3c", "a ***, ****** s3c"),
        (" s3cret\n", "[s3cret]", "[***]"),
        ("abc", "abc", "abc"),
        ("true", #"{"ok":true}"#, #"{"ok":true}"#),
        ("False\n", "False", "False"),
        ("true1", "true true1", "true ***"),
        ("first\nsecond\n}", "first\nsecond\n}\n", "***\n"),
        ("first\nsecond\n}", "first\r\nsecond\r\n}\r\n", "***\r\n***\r\n}\r\n"),
        ("first\r\n  second", "second first", "*** ***"),
        (#"a"b\c"#, #"{"p":"a\"b\\c"}"#, #"{"p":"***"}"#),
        (#"{"db":[{"pass":"h\u00e4sh"}],"pin":4711,"tls":true}"#, "pass häsh 4711 true", "pass *** *** true"),
        ("\u{FEFF}{\"key\":\"first\\nsecond\"}", "second", "***"),
        ("a-value-that-is-cut-off", "killed at a-value-th", "killed at ***"),
        ("null", "null", "null"),
        ("it's$me", #"'it'\''s$me' "it's\$me" it''s$$me it%27s%24me"#, #"'***' "***" *** ***"#),
        ("/a<b&c", #""\/a\u003cb\u0026c" /a&lt;b&amp;c &#47;a&#x3C;b&#038;c"#, #""***" *** ***"#),
        ("/a<b&c", #"%252Fa%253Cb%2526c \\\/a\\u003cb\\u0026c /a\u0026lt;b\u0026amp;c"#, "*** *** ***"),
        ("Grüße", #"Gr\u00fc\u00dfe Gr\xFC\xDFe Gr\303\274\303\237e Gr%C3%BC%C3%9Fe"#, "*** *** *** ***"),
        ("😀 key", #"\ud83d\ude00 key, \U0001f600\ key, %F0%9F%98%80+key"#, "***, ***, ***"),
        (#"a\nb%41&lt;c"#, #"a\\nb%41&lt;c a%5Cnb%2541%26lt%3Bc"#, "*** ***"),
        ("new41", #"CORP\new41"#, #"CORP\***"#),
        (#""quoted\"#, #"["\"quoted\\"]"#, #"["***"]"#),
        (#"-----BEGIN KEY-----\nMIIE+vQIB\nAAKCAQEA"#, "1 MIIE+vQIB\n2 AAKCAQEA", "1 ***\n2 ***"),
    ])
    func masksEachFormOfAValue(value: String, printed: String, expected: String) {
        #expect(masked(printed, by: masker(value)) == expected)
    }

    @Test(arguments: [
        ("PORT", "3000", "3000 13000", "3000 13000"),
        ("PIN", "3000", "3000 13000", "*** 1***"),
        ("SHIPPING", "3000", "3000 13000 3000_a (3000) 3000", "*** 13000 3000_a (***) ***"),
        ("TOKEN_TTL", "3600", "3600", "3600"),
        ("OTHER", "shop", #"a\nshop a%20shop a'shop'b shops"#, #"a\n*** a%20*** a'***'b shops"#),
        ("OTHER", "shop", "\u{1B}[1;31mshop\u{1B}[0m", "\u{1B}[1;31m***\u{1B}[0m"),
        ("OTHER", "-ab!", "x-ab!y", "x***y"),
        ("OTHER", "workshop", "myworkshops", "my***s"),
        ("PASSWORD_USER", "shop", "shops", "***s"),
        ("DATABASE", "hunter2", "hunter2", "***"),
        ("DB_USER", "Zx81kfQ0pw", "Zx81kfQ0pw", "***"),
        ("DB_USER", "admin:1234", "admin:1234", "***"),
        ("DB_CONNECTION", "scott/tiger@db.example.com", "scott/tiger@db.example.com", "***"),
        ("ALERT_URL", "https://example.com/our-topic", "https://example.com/our-topic", "***"),
        ("URL", "postgres://app:a%2Fb1@db/shop", "postgresql://app:a%2Fb1@db xa/b1", "postgresql://app:***@db x***"),
        ("URL", "redis://:p@ss/1@db", "p@ss/1", "***"),
        ("URL", "amqp://a:first@db?by=a@b,amqp://a:second@db", "first second", "*** ***"),
        ("URL", "https://Zx81kfQ0pw@example.com", "Zx81kfQ0pw", "***"),
        ("URL", "jdbc:x://db?password=hunter2&authSource=admin", "hunter2 admin", "*** admin"),
        ("URL", "https://example.com/services/Xk2j3h4g5f", "url: /services/Xk2j3h4g5f", "url: /services/***"),
        ("DSN", "app:p@ss:1@tcp(db:3306)/shop", "app p@ss:1", "app ***"),
        ("AUTH_PROVIDER", "local", "/usr/local localhost", "/usr/local localhost"),
        ("AUTH_PROVIDER", "Zx81kfQ0pw", "Zx81kfQ0pw", "***"),
        ("DB_PASSWORD_BACKEND", "correct-horse-battery-staple", "correct-horse-battery-staple", "***"),
        ("CACHE_BACKEND", "redis", "redis", "redis"),
        ("MAX_TOKENS", "4096", "4096 40960", "4096 40960"),
        ("CONNECTION", "Server=db;Pwd=two words;Port=1433", "two words 1433", "*** 1433"),
        ("DB_SECRET", #"{"port":5432,"username":"shop","password":"abcd"}"#, "5432 shop abcde", "5432 shop ***e"),
        ("PASSWORDS", #"{"user":"shop"}"#, "shops", "***s"),
    ])
    func nameAndLookDecideWhatIsMasked(name: String, value: String, printed: String, expected: String) {
        #expect(masked(printed, by: masker(value, name: name)) == expected)
    }

    /// Two letters make patterns overlap, so that fallbacks lead from deep nodes into the table of the shallow ones.
    @Test(arguments: [3, 400])
    func theMatcherFindsTheLongestPatternAtEachByte(patternCount: Int) {
        var random = SplitMix(seed: 1)
        let texts = (0..<patternCount).map { _ in
            (0..<Int.random(in: 12...40, using: &random)).map { _ in UInt8.random(in: 0x61...0x62, using: &random) }
        }
        let matcher = PatternMatcher(texts.map { .init(text: $0.withUnsafeBytes { SecretBytes(copying: $0) }) })
        let stream = texts.suffix(20).flatMap { $0.dropLast(3) + $0 }
        let patterns = Set(texts)
        var state = PatternMatcher.root
        for (index, byte) in stream.enumerated() {
            state = matcher.state(after: state, reading: byte)
            let longest = (1...min(40, index + 1)).last { patterns.contains(Array(stream[...index].suffix($0))) }
            #expect(Int(matcher[state].matchLength) == longest ?? 0)
        }
    }

    @Test func theSourcesNameCountsToo() {
        func isPlain(_ variable: String, _ id: String, member: String? = nil) -> Bool {
            let reference = ValueReference(id: id, member: member)
            return NamedValue(SecretBytes(utf8: "shop"), variable: variable, from: reference).isPlainSetting
        }
        #expect(isPlain("A", "secrets/db", member: "username") && isPlain("A", "secrets/DB_USER"))
        #expect(!isPlain("A", "db/user") && !isPlain("USER", "db/password"))
        #expect(!isPlain("PASSWORD", "db", member: "username"))
    }

    @Test(arguments: ["'", "\\", "%25", "25", "$", #"\ud83d"#])
    func endlessQuotingIsNotHeldBack(unit: String) {
        var masker = masker("s3%$cret")
        let text = "s3%" + String(repeating: unit, count: 3_000)
        let output = masker.read(text.utf8)
        #expect(output.count > text.utf8.count - 300)
        #expect(output + masker.finish() == Array(text.utf8))
    }

    @Test func aPauseReleasesAPromptButNoLetterOfAValue() {
        var masker = masker("?x7Kp", "s3cret")
        #expect(masker.read("Continue?".utf8) == Array("Continue".utf8))
        #expect(masker.pause() == Array("?".utf8))
        #expect(masker.read("x7Kp".utf8) == Array("***".utf8))
        for byte in "s3cre".utf8 { #expect(masker.read([byte]) + masker.pause() == []) }
        #expect(masker.read("t".utf8) == Array("***".utf8))
    }

    @Test func anEndlessMatchIsNotHeldBack() {
        var masker = masker(String(repeating: "a", count: 20_000))
        let chunk = repeatElement(UInt8(ascii: "a"), count: 30_000)
        #expect(masker.read(chunk) == Array("***".utf8))
        #expect(masker.read(chunk) + masker.read([0]) == [0])
    }

    @Test(arguments: sampled(1...20 as ClosedRange<UInt64>))
    func anySplitAgreesWithANaiveSearch(seed: UInt64) {
        var random = SplitMix(seed: seed)
        func bytes(_ counts: ClosedRange<Int>) -> [UInt8] {
            (0..<Int.random(in: counts, using: &random)).map { _ in
                [0, 0, 97, 255][Int.random(in: 0...3, using: &random)]
            }
        }
        for _ in 0..<200 {
            let patterns = (0..<4).map { _ in bytes(2...12) }
            let stream: [UInt8] = patterns.flatMap { pattern -> [UInt8] in pattern + bytes(0...10) } + [1]
            let texts = patterns.map { $0.withUnsafeBytes { SecretBytes(copying: $0) } }
            var masker = StreamMasker(PatternMatcher(texts.map { PatternMatcher.Pattern(text: $0) }))
            var output: [UInt8] = []
            var rest = stream[...]
            while !rest.isEmpty {
                let count = Int.random(in: 0...9, using: &random)
                output += masker.read(rest.prefix(count)) + masker.pause()
                rest = rest.dropFirst(count)
            }
            #expect(output + masker.finish() == naivelyMasked(stream, patterns))
        }
    }

    private func naivelyMasked(_ stream: [UInt8], _ patterns: [[UInt8]]) -> [UInt8] {
        var output: [UInt8] = []
        var maskedEnd = 0
        for index in stream.indices {
            let length = patterns.filter { stream[index...].starts(with: $0) }.map(\.count).max() ?? 0
            if index >= maskedEnd { output += length > 0 ? Array("***".utf8) : [stream[index]] }
            maskedEnd = max(maskedEnd, index + length)
        }
        return output
    }
}

extension StreamMasker {
    fileprivate mutating func read(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        Array(bytes).withUnsafeBytes { (chunk: UnsafeRawBufferPointer) in read(chunk) }
    }
}

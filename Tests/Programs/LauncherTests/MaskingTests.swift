import Crypto
import SeededRandom
import Testing

@testable import Launcher

struct MaskingTests {
    private func masker(_ values: String...) -> StreamMasker {
        StreamMasker(PatternMatcher(values.flatMap { MaskPatterns.patterns(for: SecretBytes(utf8: $0)) }))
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
    ])
    func masksEachFormOfAValue(value: String, printed: String, expected: String) {
        var masker = masker(value)
        #expect(masker.read(Array(printed.utf8)) + masker.finish() == Array(expected.utf8))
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
            var masker = StreamMasker(PatternMatcher(patterns.map { $0.withUnsafeBytes { SecretBytes(copying: $0) } }))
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

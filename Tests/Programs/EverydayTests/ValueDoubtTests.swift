import AWSClient
import Crypto
import SeededRandom
import Testing

@testable import Everyday

struct ValueDoubtTests {
    private func secret(_ bytes: some Sequence<UInt8>) -> SecretBytes {
        Array(bytes).withUnsafeBytes { SecretBytes(copying: $0) }
    }

    /// The text as UTF-8 without and with a byte order mark, and as UTF-16 in both byte orders.
    private func savedForms(of text: String) -> [SecretBytes] {
        let units = ("\u{FEFF}" + text).utf16.map { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        return [
            secret(text.utf8), secret(("\u{FEFF}" + text).utf8), secret(units.joined()),
            secret(units.flatMap { $0.reversed() }),
        ]
    }

    private func doubts(editing old: String, to new: String) -> [ValueDoubt] {
        ValueDoubt.all(
            for: FetchedSecretValue(isText: true, bytes: secret(new.utf8)),
            editedFrom: FetchedSecretValue(isText: true, bytes: secret(old.utf8)))
    }

    @Test(
        arguments: ["hunter22", "pä ss", #"{"a": 1}"#, "{SSHA}abc", "{a:x9", "team \u{1F469}\u{200D}\u{1F4BB} key"],
        ["", "\n", "\r\n", "\r"])
    func oneLineIsStoredWithoutItsEndHoweverItWasSaved(line: String, end: String) {
        for input in savedForms(of: line + end) {
            #expect(input.asEntered.unwipedString == line)
            #expect(ValueDoubt.all(for: input.asEntered) == [])
        }
    }

    @Test(arguments: [
        "-----BEGIN KEY-----\nAAAA\n-----END KEY-----\n", "[section]\r\n a = \u{A0}ä \r\n\r\n",
        "{\r\n\"a\": 1\r\n}\r\n",
        "{}\n\n",
    ])
    func severalLinesKeepTheirEnds(text: String) {
        for input in savedForms(of: text) {
            #expect(input.asEntered.unwipedString == text)
            #expect(ValueDoubt.all(for: input.asEntered) == [])
        }
    }

    @Test(arguments: [("пароль", ""), ("пароль", "\r\n"), ("我的数据库密码", "\r\n"), ("κωδικός", "\n")])
    func otherScriptsAreTextHoweverTheyWereSaved(line: String, end: String) {
        for input in savedForms(of: line + end) { #expect(input.asEntered.unwipedString == line) }
    }

    @Test func binaryDataWithZeroBytesIsNotUTF16() {
        #expect(ValueDoubt.all(for: secret([1, 0, 0, 0, 0x91, 0xF3, 0x88, 0, 0, 0, 0x12, 0x93])) == [])
    }

    @Test func binaryDataKeepsEveryByte() {
        var random = SplitMix(seed: 1)
        for start: [UInt8] in [[], [0xEF, 0xBB, 0xBF], [0xFF, 0xFE]] {
            for _ in 0..<200 {
                let key = secret(start + (0..<31).map { _ in UInt8.random(in: 0...255, using: &random) } + [0x0A])
                #expect(key.asEntered.withUnsafeBytes { Array($0) } == key.withUnsafeBytes { Array($0) })
                #expect(ValueDoubt.all(for: key) == [])
            }
        }
    }

    @Test(arguments: [
        ("pw\n\n", "empty line"), ("\npw", "empty line"), ("pw \n", "a space"), ("\tpw", "a space"),
        ("p\u{200B}w", "invisible"), ("p\u{1B}w", "invisible"), ("{\"a\":\"p\u{A0}w\"}", "invisible"),
        ("p\0w\0", "UTF-16"), (#"{"a":"1",}"#, "like JSON"), ("{a:1}", "like JSON"), (#"{"a":"1"#, "like JSON"),
    ])
    func hiddenDamageIsInDoubt(input: String, cause: String) {
        #expect(ValueDoubt.all(for: secret(input.utf8).asEntered).map { $0.cause.contains(cause) } == [true])
    }

    @Test func latin1IsInDoubt() {
        #expect(ValueDoubt.all(for: secret("Passwört\n".unicodeScalars.map { UInt8($0.value) })) == [.legacyEncoding])
    }

    @Test func anEditIsJudgedByWhatItIntroduces() {
        #expect(doubts(editing: "a ", to: "b ") == [])
        #expect(doubts(editing: #"{"a":1,}"#, to: #"{"a":100,}"#) == [])
        #expect(doubts(editing: "a", to: "b ") == [.surroundingBlank])
        #expect(doubts(editing: "\u{FEFF}{}", to: "text") == [.replacesObject])
        #expect(doubts(editing: "{}", to: #"{"a":}"#).count == 1)
    }
}

internal import Glibc

/// Finds Conclave's tokens in text, and cuts off their secrets: application, join, region and setup tokens, and shares.
///
/// It also recognizes a token that is cut short, changed in case, or escaped for a URL or for JSON. JSON stays valid.
/// The console has the same rule in `ui/layout.js`.
package enum TokenText {
    /// The part of every version's application tokens that comes before the version number.
    package static let appMarker = "conclave-app-v"

    /// Takes one scan of the text, and allocates nothing.
    package static func containsToken(_ text: UnsafeRawBufferPointer) -> Bool { nextSecret(in: text, from: 0) != nil }

    /// Replaces what follows an application token's key ID, or another token's version, with `...`.
    ///
    /// - Returns: Nil if the text has no token.
    package static func redact(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        var result: [UInt8] = []
        var position = 0
        while let secret = nextSecret(in: text, from: position) {
            result += text[position..<secret.lowerBound]
            result += "...".utf8
            position = secret.upperBound
        }
        return position == 0 ? nil : result + text[position...]
    }

    private static func nextSecret(in text: UnsafeRawBufferPointer, from start: Int) -> Range<Int>? {
        guard let base = text.baseAddress else { return nil }
        var position = start + "conclave".utf8.count
        // Searches for the hyphen after "conclave", since it has no case.
        while position < text.count, let found = memchr(base + position, 0x2D, text.count - position) {
            let hyphen = UnsafeRawPointer(found) - base
            var scanner = TokenScanner(text: text, position: hyphen - "conclave".utf8.count)
            if scanner.skip("conclave-"), let secret = scanner.secret() { return secret }
            position = hyphen + 1
        }
        return nil
    }
}

extension String {
    /// The text without the secrets of Conclave's tokens. See ``TokenText``.
    package var redactingTokens: String {
        var text = self
        let redacted = text.withUTF8 { TokenText.redact(UnsafeRawBufferPointer($0)) }
        return redacted.map { String(decoding: $0, as: UTF8.self) } ?? self
    }
}

/// Reads one token, from after its `conclave-`.
private struct TokenScanner {
    /// A key ID has at least this length. A shorter word makes an ordinary name, such as `conclave-app-v2.example.org`.
    private static let wordLengthMin = 16
    private static let keySecretLength = 40

    let text: UnsafeRawBufferPointer
    var position: Int

    /// Returns the range to cut, which begins with the separator before the secret.
    mutating func secret() -> Range<Int>? {
        var start = position
        if skip("app-v") {
            guard skipDigits(), skip("."), skip(while: { $0.isASCIIAlphanumeric || $0 == 0x5F }) >= Self.wordLengthMin
            else { return nil }
            start = position
            guard skip("."), skipKeySecret() else { return nil }
        } else if skip("join-v") || skip("region-v") || skip("setup-v") {
            guard skipDigits() else { return nil }
            start = position
            guard skip("."), skip(while: Self.isBase64URL) >= Self.wordLengthMin else { return nil }
        } else {
            guard skip("share-v"), skipDigits() else { return nil }
            start = position
            for _ in 0..<4 { guard skip("-"), skip(while: \.isASCIIAlphanumeric) == 4 else { return nil } }
        }
        repeat { _ = skip(while: Self.isTokenCharacter) } while skipInnerDot()
        return start..<position
    }

    /// Skips lower-case `word` in either case, or else nothing.
    mutating func skip(_ word: StaticString) -> Bool {
        var end = position
        for index in 0..<word.utf8CodeUnitCount {
            guard let (byte, next) = character(at: end),
                ((0x41...0x5A).contains(byte) ? byte | 0x20 : byte) == word.utf8Start[index]
            else { return false }
            end = next
        }
        position = end
        return true
    }

    private mutating func skip(atMost countMax: Int = .max, while isWanted: (UInt8) -> Bool) -> Int {
        var count = 0
        while count < countMax, let (byte, next) = character(at: position), isWanted(byte) {
            position = next
            count += 1
        }
        return count
    }

    private mutating func skipDigits() -> Bool { skip(while: { (0x30...0x39).contains($0) }) > 0 }

    /// Leaves a dot that ends a sentence.
    private mutating func skipInnerDot() -> Bool {
        var ahead = self
        guard ahead.skip("."), ahead.skip(atMost: 1, while: Self.isTokenCharacter) == 1 else { return false }
        self = ahead
        return true
    }

    /// Decoding a form turns `+` into a space, so a secret of the full length may have spaces.
    private mutating func skipKeySecret() -> Bool {
        var ahead = self
        let length = ahead.skip(atMost: Self.keySecretLength) { Self.isBase64($0) || $0 == 0x20 }
        guard length == Self.keySecretLength, ahead.skipInnerDot() else { return skip(while: Self.isBase64) > 0 }
        self = ahead
        return true
    }

    /// Decodes `%2B`, `\/` and `\u002B`, also where they were escaped again.
    private func character(at index: Int) -> (byte: UInt8, next: Int)? {
        guard index < text.count else { return nil }
        var next = index + 1
        switch text[index] {
        case UInt8(ascii: "%"):
            while hexByte(at: next) == UInt8(ascii: "%"), hexByte(at: next + 2) != nil { next += 2 }
            return hexByte(at: next).map { ($0, next + 2) }
        case UInt8(ascii: "\\"):
            while next < text.count, text[next] == UInt8(ascii: "\\") { next += 1 }
            guard next < text.count else { return nil }
            if text[next] == UInt8(ascii: "/") { return (text[next], next + 1) }
            guard text[next] == UInt8(ascii: "u"), hexByte(at: next + 1) == 0 else { return nil }
            return hexByte(at: next + 3).map { ($0, next + 5) }
        case let byte: return (byte, next)
        }
    }

    private func hexByte(at index: Int) -> UInt8? {
        guard index + 1 < text.count, let high = PercentEncoding.value(of: text[index]),
            let low = PercentEncoding.value(of: text[index + 1])
        else { return nil }
        return high << 4 | low
    }

    private static func isTokenCharacter(_ byte: UInt8) -> Bool { isBase64(byte) || isBase64URL(byte) }
    private static func isBase64(_ byte: UInt8) -> Bool { byte.isASCIIAlphanumeric || byte == 0x2B || byte == 0x2F }
    private static func isBase64URL(_ byte: UInt8) -> Bool { byte.isASCIIAlphanumeric || byte == 0x2D || byte == 0x5F }
}

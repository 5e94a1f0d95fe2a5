internal import Crypto
internal import JSON
internal import RotationClient
internal import State

/// Masks a secret's values in a function's error message.
///
/// Matches any six consecutive bytes of a value, so the value is hidden even if it was truncated, quoted or escaped.
/// This guards against accidents only: a function can always leak a value on purpose. Words are masked whole, and an
/// ordinary word that merely occurs in a value is left alone, because `***smanager` would reveal what the value
/// contains.
struct ValueMask {
    private static let windowByteCount = 6
    /// Minimum size of a masked value. Shorter values occur in any text, and are not secret.
    private static let valueByteCountMin = 3
    private static let textByteCountMax = 1_024
    /// Maximum length of an ordinary word, such as "authentication".
    private static let wordByteCountMax = 14

    /// A decoded byte, and the range that it occupies in the original text.
    private typealias PositionedByte = (byte: UInt8, place: Range<Int>)

    private let secrets: [SecretBytes]
    /// The passwords of logins, which are masked only where they are not plain words.
    private var passwords: [SecretBytes] = []
    /// Never masked, since the message has them whatever the password is.
    private var publicTexts: [String] = []

    init(_ values: [SecretBytes]) {
        secrets = values.flatMap { value -> [SecretBytes] in
            guard case .object(let members)? = try? JSONReader.readSecret(value.withoutByteOrderMark.bytes) else {
                return [value]
            }
            // Error messages need to mention the connection's members.
            return members.filter { !DatabaseSecret.connectionMembers.contains($0.name) }
                .flatMap { Self.texts(in: $0.value) }
        }.filter { $0.count >= Self.valueByteCountMin }
    }

    /// For a built-in database function, whose messages people and `apply` must be able to read.
    ///
    /// Such a function never quotes a password, nor a server's message that may. So if a password such as `postgres`
    /// matches a plain word or the user's name, that is a coincidence, and `***` in its place would reveal the
    /// password. A value that does not have the shape is masked whole.
    init(logins values: [SecretBytes], shape: LoginShape) {
        self.init(values.filter { shape.credentials(in: $0) == nil })
        let credentials = values.compactMap(shape.credentials)
        let logins = values.compactMap { try? shape.read($0) }
        passwords = credentials.map(\.password).filter { $0.count >= Self.valueByteCountMin }
        publicTexts =
            StepReport.phrases
            + credentials.compactMap(\.user).flatMap { [$0, DatabaseLogin.otherUser(than: $0)] }
            + logins.flatMap { [$0.server?.host, $0.database].compactMap { $0 } }
    }

    private static func texts(in value: JSONValue) -> [SecretBytes] {
        switch value {
        case .secret(let text): [text]
        case .number(let number): [SecretBytes(copying: Array(number.text.utf8).span.bytes)]
        case .array(let values): values.flatMap(texts)
        case .object(let members): members.flatMap { texts(in: $0.value) }
        case .null, .bool, .string: []
        }
    }

    /// Returns the first `textByteCountMax` bytes of the text, with `***` in place of anything that matches a value.
    func masking(_ text: String) -> String {
        let bytes = Array(text.utf8.prefix(Self.textByteCountMax))
        let isPublic = publicBytes(in: bytes)
        var isHidden = bytes.map { _ in false }
        let matches =
            Self.matches(of: secrets, in: bytes, except: isPublic).filter { !isOrdinaryWord($0, in: bytes) }
            + Self.matches(of: passwords, in: bytes, except: isPublic).filter { !Self.isPlainText(bytes[$0]) }
        for index in matches.flatMap({ Self.wordRange(at: $0, in: bytes) }) { isHidden[index] = !isPublic[index] }
        var output: [UInt8] = []
        for index in bytes.indices {
            if !isHidden[index] {
                output.append(bytes[index])
            } else if index == 0 || !isHidden[index - 1] {
                output += "***".utf8
            }
        }
        return String(decoding: output, as: UTF8.self)
    }

    /// Masks each note, and keeps as much of the notes as an event keeps of a message. A doubt about sessions stays one.
    func masking(_ notes: StepNotes) -> StepNotes {
        var room = StateLimits.rotationDetailCharactersMax
        func kept(_ text: String) -> String {
            guard room > 0 else { return "" }
            let scalars = masking(text).printable.unicodeScalars.prefix(room)
            room -= max(scalars.count, 1)
            return String(scalars)
        }
        var masked = notes
        if case .mayRemain(let reason) = notes.sessions { masked.sessions = .mayRemain(kept(reason)) }
        masked.others = notes.others.map(kept).filter { !$0.isEmpty }
        return masked
    }

    /// Flags the bytes where one of `publicTexts` stands, unless it is part of a longer word.
    private func publicBytes(in bytes: [UInt8]) -> [Bool] {
        func isInsideWord(_ index: Int) -> Bool {
            (1..<bytes.count).contains(index) && bytes[index - 1].isAlphanumeric && bytes[index].isAlphanumeric
        }
        var isPublic = bytes.map { _ in false }
        for range in Set(publicTexts).flatMap({ bytes.ranges(of: Array($0.utf8)) })
        where !range.isEmpty && !isInsideWord(range.lowerBound) && !isInsideWord(range.upperBound) {
            for index in range { isPublic[index] = true }
        }
        return isPublic
    }

    private static func matches(of secrets: [SecretBytes], in bytes: [UInt8], except isPublic: [Bool]) -> [Range<Int>] {
        var isMatched = bytes.map { _ in false }
        markMatches(
            of: secrets, in: bytes.indices.map { (bytes[$0], $0..<$0 + 1) }, skipping: { _ in false }, &isMatched)
        markMatches(of: secrets, in: withoutPercentEscapes(bytes), skipping: \.isQuoting, &isMatched)
        return bytes.indices.split { !isMatched[$0] || isPublic[$0] }.map { $0.startIndex..<$0.endIndex }
    }

    /// Whether a match is at most two words, or numbers like a port, as any message has them.
    private static func isPlainText(_ match: ArraySlice<UInt8>) -> Bool {
        let words = match.split { !$0.isAlphanumeric }
        return words.count <= 2
            && words.allSatisfy { word in
                guard word.allSatisfy(\.isLetter) else {
                    return word.count < windowByteCount && !word.contains(where: \.isLetter)
                }
                return word.count <= wordByteCountMax
                    && (word.dropFirst().allSatisfy(\.isLowercase) || !word.contains(where: \.isLowercase))
            }
    }

    /// - Parameter isSkipped: Selects the bytes to ignore, both in the text and in the values.
    private static func markMatches(
        of secrets: [SecretBytes], in text: [PositionedByte], skipping isSkipped: (UInt8) -> Bool,
        _ isMatched: inout [Bool]
    ) {
        let text = text.filter { !isSkipped($0.byte) }
        for (length, secrets) in Dictionary(grouping: secrets, by: { min($0.count, Self.windowByteCount) }) {
            var starts: [UInt64: [Int]] = [:]
            Self.forEachWindow(of: text.map(\.byte), length, skipping: isSkipped) { starts[$0, default: []].append($1) }
            for secret in secrets {
                secret.withUnsafeBytes { secret in
                    Self.forEachWindow(of: secret, length, skipping: isSkipped) { window, _ in
                        for start in starts.removeValue(forKey: window) ?? [] {
                            for index in text[start].place.lowerBound..<text[start + length - 1].place.upperBound {
                                isMatched[index] = true
                            }
                        }
                    }
                }
            }
        }
    }

    /// Whether a match is coincidental: it is spelled like a word, is not next to a quote, escape or ellipsis, and is
    /// neither a whole value nor a field of one.
    private func isOrdinaryWord(_ matchRange: Range<Int>, in bytes: [UInt8]) -> Bool {
        var word = bytes[matchRange]
        if word.first?.isAlphanumeric == false { word.removeFirst() }
        if word.last?.isAlphanumeric == false { word.removeLast() }
        guard word.count <= Self.wordByteCountMax, word.first?.isLetter == true,
            word.dropFirst().allSatisfy(\.isLowercase)
        else { return false }
        let before = bytes[..<word.startIndex].last
        let after = bytes[word.endIndex...]
        guard before?.isQuoting != true, after.first?.isQuoting != true, !after.starts(with: "...".utf8) else {
            return false
        }
        // A short match inside a longer word, such as "dev" in "device".
        if word.count < Self.windowByteCount, before?.isLetter == true || after.first?.isLetter == true { return true }
        let isWholeWord = before?.isAlphanumeric != true && after.first?.isAlphanumeric != true
        if isWholeWord,
            secrets.contains(where: {
                $0.withUnsafeBytes { $0.split(whereSeparator: \.isFieldSeparator).contains { $0.elementsEqual(word) } }
            })
        {
            return false
        }
        return !secrets.contains { secret in
            secret.count <= matchRange.count && secret.withUnsafeBytes { bytes[matchRange].firstRange(of: $0) != nil }
        }
    }

    /// Extends a match to whole words, excluding the surrounding spaces and quotes.
    private static func wordRange(at matchRange: Range<Int>, in bytes: [UInt8]) -> Range<Int> {
        let inner = matchRange.filter { bytes[$0] != UInt8(ascii: " ") && !bytes[$0].isQuoting }
        guard var start = inner.first, let last = inner.last else { return matchRange }
        var end = last + 1
        while start > 0, bytes[start].isAlphanumeric, bytes[start - 1].isAlphanumeric { start -= 1 }
        while end < bytes.count, bytes[end - 1].isAlphanumeric, bytes[end].isAlphanumeric { end += 1 }
        return start..<end
    }

    private static func withoutPercentEscapes(_ bytes: [UInt8]) -> [PositionedByte] {
        var text: [PositionedByte] = []
        var start = 0
        while start < bytes.count {
            let digits = bytes[start...].dropFirst().prefix(2)
            let escaped =
                bytes[start] == UInt8(ascii: "%") && digits.count == 2
                ? UInt8(String(decoding: digits, as: UTF8.self), radix: 16) : nil
            let end = start + (escaped == nil ? 1 : 3)
            text.append((escaped ?? bytes[start], start..<end))
            start = end
        }
        return text
    }

    /// - Parameter visit: Receives each window of `length` consecutive bytes, packed into one integer, and its start
    ///   offset.
    private static func forEachWindow(
        of bytes: some Sequence<UInt8>, _ length: Int, skipping isSkipped: (UInt8) -> Bool,
        _ visit: (UInt64, Int) -> Void
    ) {
        var window: UInt64 = 0
        var count: Int = 0
        for byte in bytes where !isSkipped(byte) {
            window = (window << 8 | UInt64(byte)) & (1 << UInt64(8 * length) - 1)
            count += 1
            if count >= length { visit(window, count - length) }
        }
    }
}

extension UInt8 {
    fileprivate var isLowercase: Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self) }
    fileprivate var isLetter: Bool { (self | 0x20).isLowercase }
    /// Bytes of non-ASCII characters also count as alphanumeric.
    fileprivate var isAlphanumeric: Bool {
        isLetter || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) || self >= 0x80
    }
    /// Whether the byte separates fields, as in `user:password@host` and `NAME=value`.
    fileprivate var isFieldSeparator: Bool { self <= UInt8(ascii: " ") || isQuoting || ":=@;&,/".utf8.contains(self) }
    /// Whether the byte is a quote or backslash, which SQL, JSON and shells add when they quote text.
    fileprivate var isQuoting: Bool {
        self == UInt8(ascii: "\\") || self == UInt8(ascii: "'") || self == UInt8(ascii: "\"")
    }
}

extension String {
    /// The string with control characters replaced by spaces: a single line that is safe to print to a terminal.
    var printable: String {
        String(UnicodeScalarView(unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 }))
    }
}

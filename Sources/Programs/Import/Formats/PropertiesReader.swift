internal import AWSClient
internal import CommandLine
internal import Crypto

/// Reads a Java properties file by the grammar of `java.util.Properties.load`.
///
/// Java takes any line as a property, including the rest of a value that lacks a backslash at the end of its first
/// line. Lines that may be such a rest are reported by number, since their keys would be part of a secret.
struct PropertiesReader {
    private static let blanks = " \t\u{C}"
    private static let propertyCountMax = 1_000_000

    private var cursor: TextCursor
    /// Wiped memory for one logical line. Unescaping happens in place, since it never lengthens the text.
    private let buffer: UnsafeMutableRawBufferPointer
    private let keysAreMembers: Bool
    private var doubts: Doubts
    private var lineNumber = 1
    /// The line of the last `#---`, with which Spring separates the documents of its profiles.
    private var separatorLine = 0

    private init(
        cursor: TextCursor, buffer: UnsafeMutableRawBufferPointer, keysAreMembers: Bool, doubts: Doubts
    ) {
        self.cursor = cursor
        self.buffer = buffer
        self.keysAreMembers = keysAreMembers
        self.doubts = doubts
    }

    /// - Parameter text: UTF-8.
    /// - Parameter keysAreMembers: Whether the keys become members of one secret, and so need not be names of secrets.
    /// - Returns: One item per key, with the key's last value.
    static func read(
        _ text: SecretBytes, prefix: String = "", allowsEncrypted: Bool = false, keysAreMembers: Bool = false,
        doubts: inout Doubts
    ) throws(InvalidValue)
        -> [ImportItem]
    {
        var result: Result<[ImportItem], InvalidValue> = .success([])
        _ = SecretBytes(count: text.count) { buffer in
            text.withUnsafeBytes { bytes in
                var reader = PropertiesReader(
                    cursor: TextCursor(bytes[...]), buffer: buffer, keysAreMembers: keysAreMembers, doubts: doubts)
                result = Result { () throws(InvalidValue) in
                    try reader.readAll(prefix: prefix, allowsEncrypted: allowsEncrypted)
                }
                doubts = reader.doubts
            }
        }
        return try result.get()
    }

    /// Converts ISO 8859-1, the traditional encoding of these files, to UTF-8.
    ///
    /// - Returns: Nil if the file has a byte order mark, or bytes that are printable only in another encoding, such as
    ///   the euro sign of Windows-1252.
    static func utf8(fromLatin1 content: SecretBytes) -> SecretBytes? {
        content.withUnsafeBytes { bytes in
            guard TextEncoding(markOf: content) == .utf8(start: 0), bytes.allSatisfy({ $0 < 0x80 || $0 > 0x9F })
            else { return nil }
            return SecretBytes(count: bytes.count + bytes.count(where: { $0 >= 0x80 })) {
                $0.copyBytes(from: bytes.lazy.flatMap { Unicode.Scalar($0).utf8 })
            }
        }
    }

    private mutating func readAll(prefix: String, allowsEncrypted: Bool) throws(InvalidValue) -> [ImportItem] {
        var items: [ImportItem] = []
        var seen: [String: (index: Int, line: Int)] = [:]
        var overridden: [String] = []
        while let (line, number) = takeLogicalLine() {
            guard items.count < Self.propertyCountMax else {
                throw InvalidValue("has more than \(Self.propertyCountMax) properties; import it in parts")
            }
            let (rawKey, rawValue, hasSeparator) = Self.split(line)
            guard rawValue.position(of: "-----BEGIN ") == nil || rawValue.position(of: "-----END ") != nil else {
                throw InvalidValue(
                    #"has a PEM text in line \#(number) of which Java reads only the start; end its lines with \n\"#)
            }
            let mayBeFragment = (rawValue.isEmpty && !hasSeparator) || UnquotedLines.isEndOfBase64(line, after: nil)
            let name = String(decoding: try unescape(rawKey, line: number), as: UTF8.self)
            let doubt = Self.doubt(about: rawValue, of: name)
            let value = try unescape(rawValue, line: number)
            if let reason = keyError(
                name, hasSeparator: hasSeparator, mayBeFragment: mayBeFragment && seen[name] == nil)
            {
                items.append(ImportItem(name: "line \(number)", value: .failure(InvalidValue(reason))))
                continue
            }
            if let doubt { doubts.add(doubt, at: "\(name) (line \(number))") }
            let error = allowsEncrypted ? nil : EncryptedText.encryptionError(forValue: value)
            let fetched = FetchedSecretValue(isText: true, bytes: SecretBytes(copying: value))
            let item = ImportItem(name: prefix + name, value: error.map { .failure($0) } ?? .success(fetched))
            if let (index, earlierLine) = seen[name] {
                if earlierLine < separatorLine, items[index].fileValue != item.fileValue {
                    overridden.append("\(name) (lines \(earlierLine) and \(number))")
                }
                items[index] = item
                seen[name] = (index, number)
            } else {
                seen[name] = (items.count, number)
                items.append(item)
            }
        }
        // Where no document has a condition, Spring too takes the last value.
        if seen.keys.contains(where: { $0.hasPrefix("spring.config.activate.") || $0 == "spring.profiles" }) {
            for place in overridden {
                doubts.add(
                    "differs between Spring's profiles, and the last value would be stored; "
                        + "keep only the values of the profile that you want", at: place)
            }
        }
        return items
    }

    /// Names what the author of a value can hardly have meant, although Java reads it the same way.
    ///
    /// - Parameter raw: The value before it is unescaped.
    private static func doubt(about raw: TextSlice, of key: String) -> String? {
        if raw.begins(with: "\u{A0}") { return "begins with a no-break space; replace it with a space" }
        let backslashDoubt = #"has a backslash that Java reads as an escape; to store a backslash, write \\"#
        // In a path like C:\temp, even a valid escape is a mistake.
        if [#":\t"#, #":\n"#, #":\r"#, #":\f"#].contains(where: raw.dropFirst().begins) { return backslashDoubt }
        var text = TextCursor(raw)
        var endsWithBlank = false
        while let character = text.next() {
            endsWithBlank = character.isSpaceOrTab
            guard character == "\\", let escaped = text.next() else { continue }
            if escaped.isIdentifierCharacter, !escaped.isOne(of: "tnrfu_") { return backslashDoubt }
        }
        // Many files have blanks at the ends of lines, which matter little except in a credential.
        return endsWithBlank && key.namesCredential
            ? "ends with a space or a tab; delete it, or write a backslash before it" : nil
    }

    private func keyError(_ key: String, hasSeparator: Bool, mayBeFragment: Bool) -> String? {
        if !mayBeFragment, SecretLimits.isValidName(key) { return nil }
        guard !key.contains(where: { $0.isWhitespace && !$0.isASCII }) else {
            return "has a no-break space or other unusual white space in its key; replace it with a space"
        }
        // Spring has keys like `a[0].b`, and Quarkus like `%dev,test.a."b"`. A line of JSON or XML begins otherwise.
        let beginsLikeKey = key.first.map { $0.isLetter || $0.isNumber || "%_[/.".contains($0) } ?? false
        guard !mayBeFragment, hasSeparator, beginsLikeKey else {
            return "is not NAME=VALUE, with a name of letters, digits and characters of -/_+=.@"
        }
        return keysAreMembers
            ? nil : "has a key that cannot be the name of a secret; --secret NAME stores it as a member"
    }

    /// Skips comments and blank lines, and joins the lines that end in an odd number of backslashes.
    ///
    /// - Returns: The line in ``buffer``, and the number of its first line in the file.
    private mutating func takeLogicalLine() -> (text: TextSlice, number: Int)? {
        var count = 0
        var number = lineNumber
        while cursor.peek != nil {
            if count == 0 { number = lineNumber }
            cursor.take(while: { $0.isOne(of: Self.blanks) })
            let line = cursor.take(while: { $0 != "\r" && $0 != "\n" })
            if !cursor.take("\r\n") { _ = cursor.next() }
            if count == 0, Self.isDocumentSeparator(line) { separatorLine = lineNumber }
            lineNumber += 1
            if count == 0, line.isEmpty || line.begins(with: "#") || line.begins(with: "!") { continue }
            let isContinued = (line.count - line.trimmingEnd { $0 == "\\" }.count) % 2 == 1
            let content = line.dropLast(isContinued ? 1 : 0)
            buffer[count..<count + content.count].copyBytes(from: content)
            count += content.count
            if !isContinued { break }
        }
        return count == 0 ? nil : (UnsafeRawBufferPointer(buffer)[..<count], number)
    }

    private static func isDocumentSeparator(_ line: TextSlice) -> Bool {
        (line.begins(with: "#---") || line.begins(with: "!---")) && line.trimmingEnd(while: \.isSpaceOrTab).count == 4
    }

    /// The key ends at the first `=`, `:` or blank that is not escaped.
    private static func split(_ line: TextSlice) -> (key: TextSlice, value: TextSlice, hasSeparator: Bool) {
        var text = TextCursor(line)
        while let character = text.peek, !character.isOne(of: "=:"), !character.isOne(of: blanks) {
            _ = text.next()
            if character == "\\" { _ = text.next() }
        }
        let key = line[..<text.position]
        text.take(while: { $0.isOne(of: blanks) })
        let hasSeparator = text.take("=") || text.take(":")
        text.take(while: { $0.isOne(of: blanks) })
        return (key, text.rest, hasSeparator)
    }

    /// - Parameter raw: A part of ``buffer``, which is overwritten.
    private func unescape(_ raw: TextSlice, line: Int) throws(InvalidValue) -> UnsafeRawBufferPointer {
        var text = TextCursor(raw)
        var end = raw.startIndex
        func append(_ byte: UInt8) {
            buffer[end] = byte
            end += 1
        }
        while var character = text.next() {
            if character == "\\", text.take("u") {
                guard let scalar = Self.takeUnicodeEscape(from: &text) else {
                    throw InvalidValue(
                        #"has a \u in line \#(line) that is no whole character; write a backslash as \\"#)
                }
                for byte in scalar.utf8 { append(byte) }
                continue
            }
            if character == "\\", let letter = text.next() {
                character = letter.isOne(of: "tnrf") ? EnvironmentScanner.controlEscapes[letter] ?? letter : letter
            }
            append(UInt8(truncatingIfNeeded: character.value))
        }
        return UnsafeRawBufferPointer(rebasing: buffer[raw.startIndex..<end])
    }

    /// Parses the digits after `\u`, and the second escape of a surrogate pair.
    private static func takeUnicodeEscape(from text: inout TextCursor) -> Unicode.Scalar? {
        guard let first = takeCodeUnit(from: &text) else { return nil }
        guard UTF16.isLeadSurrogate(first) else { return Unicode.Scalar(first) }
        guard text.take("\\u"), let second = takeCodeUnit(from: &text), UTF16.isTrailSurrogate(second) else {
            return nil
        }
        return Unicode.Scalar(0x10000 + UInt32(first - 0xD800) << 10 + UInt32(second - 0xDC00))
    }

    private static func takeCodeUnit(from text: inout TextCursor) -> UInt16? {
        var unit: UInt16 = 0
        for _ in 0..<4 {
            guard let character = text.next(), let digit = Character(character).hexDigitValue else { return nil }
            unit = unit << 4 | UInt16(digit)
        }
        return unit
    }
}

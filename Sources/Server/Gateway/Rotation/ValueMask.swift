internal import JSON
internal import OpenSSL

/// Takes the values of a secret out of a function's error.
///
/// Any six bytes in a row that a value has are hidden, so it is also found where it was cut, quoted or escaped. That is for mishaps: a function
/// that wants to give a value away can always do so.
struct ValueMask {
    private static let pieceByteCount = 6
    /// Anything shorter is in every text, and no secret.
    private static let valueByteCountMin = 3
    private static let textByteCountMax = 1_024
    /// Members of a database's secret that an error must be able to name.
    private static let harmless: Set<String> = ["engine", "host", "port", "dbname", "username", "masterarn", "ssl", "dbInstanceIdentifier"]

    private let secrets: [SecretBytes]

    init(_ values: [SecretBytes]) {
        secrets = values.flatMap { value -> [SecretBytes] in
            guard case .object(let members)? = try? JSONReader.readSecret(value.bytes) else { return [value] }
            return members.filter { !Self.harmless.contains($0.name) }.flatMap { Self.texts(in: $0.value) }
        }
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

    /// The beginning of the text, with `***` for what a value has.
    func masking(_ text: String) -> String {
        let bytes = Array(text.utf8.prefix(Self.textByteCountMax))
        var isHidden = bytes.map { _ in false }
        for (length, secrets) in Dictionary(grouping: secrets, by: { min($0.count, Self.pieceByteCount) }) where length >= Self.valueByteCountMin {
            var places: [UInt64: [Int]] = [:]
            Self.forEachPiece(of: bytes, length) { places[$0, default: []].append($1) }
            for secret in secrets {
                secret.withUnsafeBytes { secret in
                    Self.forEachPiece(of: secret, length) { piece, _ in
                        for start in places.removeValue(forKey: piece) ?? [] { for index in start..<start + length { isHidden[index] = true } }
                    }
                }
            }
        }
        var shown: [UInt8] = []
        for index in bytes.indices {
            if !isHidden[index] { shown.append(bytes[index]) } else if index == 0 || !isHidden[index - 1] { shown += "***".utf8 }
        }
        return String(decoding: shown, as: UTF8.self)
    }

    /// - Parameter visit: Gets so many bytes in a row as one number, and where they begin.
    private static func forEachPiece(of bytes: some Sequence<UInt8>, _ length: Int, _ visit: (UInt64, Int) -> Void) {
        var piece: UInt64 = 0
        for (index, byte) in bytes.enumerated() {
            piece = (piece << 8 | UInt64(byte)) & (1 << UInt64(8 * length) - 1)
            if index + 1 >= length { visit(piece, index + 1 - length) }
        }
    }
}

extension String {
    /// One line that does nothing to a terminal.
    var printable: String { String(UnicodeScalarView(unicodeScalars.map { $0.properties.generalCategory == .control ? " " : $0 })) }
}

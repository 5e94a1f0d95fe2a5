internal import Crypto
internal import JSON
internal import SecretReader

/// The forms in which a program is likely to print a value.
enum MaskPatterns {
    private static let byteCountMin = RunLimits.maskedByteCountMin

    /// Returns the value, its lines, its form inside a JSON string, and the same for each member of a JSON value.
    static func patterns(for value: SecretBytes) -> [SecretBytes] {
        var limits = JSONLimits()
        limits.values = max(value.count, 1)
        limits.numberBytes = max(value.count, 1)
        let text = value.withUnsafeBytes { trimmed($0.dropFirst($0.starts(with: "\u{FEFF}".utf8) ? 3 : 0)) }
        let members = (try? JSONReader.readSecret(text.bytes, limits: limits)).map(scalars) ?? []
        return ([text] + members).flatMap(forms).filter { $0.count >= byteCountMin && !isBoolean($0) }
    }

    /// Returns a warning that names the variables whose values are too short to mask.
    static func warning(for values: [String: SecretBytes]) -> String? {
        let short = values.filter { (1..<byteCountMin).contains($0.value.withUnsafeBytes { trimmed($0[...]).count }) }
        guard !short.isEmpty else { return nil }
        return "values of fewer than \(byteCountMin) bytes are not masked: "
            + short.keys.sorted().joined(separator: ", ")
    }

    private static func forms(of value: SecretBytes) -> [SecretBytes] {
        let text = value.withUnsafeBytes { trimmed($0[...]) }
        guard text.count >= byteCountMin else { return [] }
        let escaped = JSONValue.secret(text).serialized.withUnsafeBytes { trimmed($0.dropFirst().dropLast()) }
        let lines = text.withUnsafeBytes { bytes in
            bytes.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }.map(trimmed)
        }
        return [text] + (lines + [escaped]).filter { $0.count != text.count }
    }

    /// Masking a flag like `DEBUG=true` would corrupt JSON output, and the masks' positions would reveal it anyway.
    private static func isBoolean(_ value: SecretBytes) -> Bool {
        value.withUnsafeBytes { bytes in ["true", "false", "True", "False"].contains { bytes.elementsEqual($0.utf8) } }
    }

    private static func scalars(in json: JSONValue) -> [SecretBytes] {
        switch json {
        case .secret, .number: [json.memberText]
        default: json.children.flatMap { scalars(in: $0.value) }
        }
    }

    /// Drops surrounding white space, as shells and most programs do before they print a value.
    private static func trimmed(_ bytes: Slice<UnsafeRawBufferPointer>) -> SecretBytes {
        func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0D).contains(byte) }
        var rest = bytes.drop(while: isSpace)
        while rest.last.map(isSpace) == true { rest.removeLast() }
        return SecretBytes(copying: UnsafeRawBufferPointer(rebasing: rest))
    }
}

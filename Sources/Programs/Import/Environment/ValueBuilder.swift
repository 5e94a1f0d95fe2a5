internal import CommandLine
internal import Crypto

/// Builds the value of one variable at a time, in memory that is wiped afterwards.
///
/// Errors are recorded instead of thrown: the scanner must still find the end of the value, or the rest would be parsed
/// as variables.
struct ValueBuilder {
    /// Larger than the maximum size of a secret value.
    static let byteCountMax = 1 << 17

    /// The variables that references can expand to: those defined so far in the file. The process environment is never
    /// read.
    var variables: [String: SecretBytes] = [:]
    private let buffer: UnsafeMutableRawBufferPointer
    private let allowsEncrypted: Bool
    private var count = 0
    private var firstError: InvalidValue?
    /// How many more bytes references may add in the whole file. Without a limit, each line could double a value.
    private var expansionBytesRemaining = 16 << 20

    /// - Parameter buffer: ``byteCountMax`` bytes that stay valid while the builder exists.
    init(buffer: UnsafeMutableRawBufferPointer, allowsEncrypted: Bool) {
        self.buffer = buffer
        self.allowsEncrypted = allowsEncrypted
    }

    /// - Parameter byte: One byte as a scalar, as ``TextCursor`` returns it.
    mutating func append(_ byte: Unicode.Scalar) {
        guard count < buffer.count else { return refuse("is too long for the value of a secret") }
        buffer[count] = UInt8(truncatingIfNeeded: byte.value)
        count += 1
    }

    mutating func append(contentsOf text: TextSlice) {
        for byte in text { append(Unicode.Scalar(byte)) }
    }

    /// Marks the value as invalid. Only the first reason is kept.
    mutating func refuse(_ reason: String) { firstError = firstError ?? InvalidValue(reason) }

    /// Parses and expands `NAME`, `{NAME}` or `{NAME:-default}` after a dollar sign.
    mutating func expandVariableReference(from text: inout TextCursor) {
        let isBraced = text.take("{")
        let name = String(decoding: text.take(while: \.isIdentifierCharacter), as: UTF8.self)
        let hasDefault = isBraced && text.take(":-")
        if hasDefault { text.take(while: { !$0.isOne(of: "{}$\"'`\\\n") }) }
        if isBraced, !text.take("}") {
            text.take(while: { !$0.isOne(of: "}\n") })
            return refuse("has a ${...} with more than a name in it, which is not filled in; write the value itself")
        }
        appendVariable(name)
        // Tools disagree on whether the default replaces an empty value.
        if hasDefault, variables[name]?.count == 0 {
            refuse("has a default for an empty variable; write the value itself")
        }
    }

    mutating func appendVariable(_ name: String) {
        // The error omits the name, which may be the end of a password that contains a dollar sign.
        guard let value = variables[name] else {
            return refuse(
                "refers to a variable that has no value earlier in the file, and the environment is not read; write the value itself"
            )
        }
        if !allowsEncrypted, let error = value.withUnsafeBytes(EncryptedText.encryptionError(forValue:)) {
            return refuse("refers to a variable that \(error.reason)")
        }
        guard value.count <= expansionBytesRemaining else {
            return refuse("is too long once its references are filled in")
        }
        expansionBytesRemaining -= value.count
        value.withUnsafeBytes { append(contentsOf: $0[...]) }
    }

    /// Returns the current value and resets the builder for the next one.
    mutating func finish() -> Result<SecretBytes, InvalidValue> {
        defer {
            count = 0
            firstError = nil
        }
        if let firstError { return .failure(firstError) }
        let bytes = UnsafeRawBufferPointer(rebasing: buffer[..<count])
        let isInvalidUTF8 = transcode(
            bytes.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true, into: { _ in })
        guard !isInvalidUTF8, !bytes.contains(0) else {
            return .failure(InvalidValue("has escapes for bytes that are not text"))
        }
        return .success(SecretBytes(copying: bytes))
    }
}

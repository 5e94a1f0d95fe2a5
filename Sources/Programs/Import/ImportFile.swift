internal import CommandLine
internal import Crypto
internal import Glibc
internal import SecretReader

/// Reads an exported file of secrets. Its permissions are not checked, since Conclave does not own the file.
package enum ImportFile {
    /// Named as its subcommand is.
    enum Format: String, CaseIterable { case env, json, yaml, properties, kubernetes }

    package static let byteCountMax = 16 << 20

    /// - Parameter path: `-` for standard input.
    /// - Returns: UTF-8 without a byte order mark.
    /// - Throws: ``CommandFailure`` with the path and the reason.
    static func read(_ path: String, format: Format, allowsEncrypted: Bool) throws(CommandFailure) -> SecretBytes {
        let content = try content(of: path)
        func refuseEncrypted(_ bytes: SecretBytes) throws(CommandFailure) {
            guard !allowsEncrypted else { return }
            let error = bytes.withUnsafeBytes { EncryptedText.encryptionError(forFile: $0, format: format) }
            if let error { throw refusal(error.reason, path) }
        }
        // Some tools write binary files, and others text that an editor may have saved in another encoding.
        try refuseEncrypted(content)
        let text = try decode(content, path, format: format)
        try refuseEncrypted(text)
        guard !text.withUnsafeBytes({ $0.allSatisfy { Unicode.Scalar($0).isOne(of: " \t\r\n") } }) else {
            throw refusal("is empty; check whether the program that was to write it has failed", path)
        }
        return text
    }

    static func refusal(_ reason: String, _ path: String) -> CommandFailure {
        CommandFailure((path == "-" ? "standard input " : "'\(path)' ") + reason)
    }

    private static func decode(_ content: SecretBytes, _ path: String, format: Format) throws(CommandFailure)
        -> SecretBytes
    {
        do { return try TextEncoding.decode(content) } catch {
            guard error == .invalid, format == .properties, let text = PropertiesReader.utf8(fromLatin1: content) else {
                throw refusal(error.rawValue, path)
            }
            return text
        }
    }

    private static func content(of path: String) throws(CommandFailure) -> SecretBytes {
        var descriptor = open(path == "-" ? "/dev/stdin" : path, O_RDONLY | O_CLOEXEC)
        // A socket, or another user's pipe, cannot be reopened.
        if descriptor < 0, path == "-" { descriptor = dup(STDIN_FILENO) }
        guard descriptor >= 0 else { throw CommandFailure(attempt: "open '\(path)'") }
        defer { close(descriptor) }
        do { return try SecretBytes.readAll(from: descriptor, byteCountMax: byteCountMax) } catch {
            let message = error.message(about: path == "-" ? "standard input" : "'\(path)'")
            if case .tooLarge = error { throw CommandFailure(message + "; import it in parts") }
            throw CommandFailure(message)
        }
    }
}

extension UnsafeRawBufferPointer {
    /// Returns the number of the line that contains the byte at `position`.
    func lineNumber(at position: Int) -> Int {
        self[..<Swift.min(position, count)].reduce(1) { $0 + ($1 == UInt8(ascii: "\n") ? 1 : 0) }
    }
}

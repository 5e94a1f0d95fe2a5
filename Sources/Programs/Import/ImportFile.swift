internal import CommandLine
internal import Crypto
internal import Glibc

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
        var text = TextEncoding.utf8(content)
        // Check both the raw and the converted content: git-crypt's marker begins with a zero byte, as UTF-16 does.
        for bytes in [content, text ?? content] where !allowsEncrypted {
            let error = bytes.withUnsafeBytes { EncryptedText.encryptionError(forFile: $0, format: format) }
            if let error { throw refusal(error.reason, path) }
        }
        if text == nil, format == .properties, let converted = PropertiesReader.utf8(fromLatin1: content) {
            FileHandles.printToStandardError("Warning: the file is not UTF-8, so it is read as ISO 8859-1.")
            text = converted
        }
        guard let text else { throw refusal("is not UTF-8 text; save it as UTF-8", path) }
        guard !text.withUnsafeBytes({ $0.contains(0) }) else {
            throw refusal(
                "has zero bytes, as UTF-32, a binary file or the output of 'env -0' has; save it as UTF-8 text", path)
        }
        guard !text.withUnsafeBytes({ $0.allSatisfy { Unicode.Scalar($0).isOne(of: " \t\r\n") } }) else {
            throw refusal("is empty; check whether the program that was to write it has failed", path)
        }
        return text
    }

    static func refusal(_ reason: String, _ path: String) -> CommandFailure {
        CommandFailure((path == "-" ? "standard input " : "'\(path)' ") + reason)
    }

    private static func content(of path: String) throws(CommandFailure) -> SecretBytes {
        var descriptor = open(path == "-" ? "/dev/stdin" : path, O_RDONLY | O_CLOEXEC)
        // A socket, or another user's pipe, cannot be reopened.
        if descriptor < 0, path == "-" { descriptor = dup(STDIN_FILENO) }
        guard descriptor >= 0 else { throw systemCallFailure("cannot open", path) }
        defer { close(descriptor) }
        var count = 0
        var hasFailed = false
        let buffer = SecretBytes(count: byteCountMax + 1) { buffer in
            while count < buffer.count {
                let readCount = Glibc.read(descriptor, buffer.baseAddress?.advanced(by: count), buffer.count - count)
                if readCount < 0 && errno == EINTR { continue }
                hasFailed = readCount < 0
                guard readCount > 0 else { return }
                count += readCount
            }
        }
        guard !hasFailed else { throw systemCallFailure("cannot read", path) }
        guard count <= byteCountMax else {
            throw refusal("is larger than \(byteCountMax) bytes; import it in parts", path)
        }
        return buffer.withUnsafeBytes { SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0[..<count])) }
    }

    private static func systemCallFailure(_ message: String, _ path: String) -> CommandFailure {
        CommandFailure("\(message) '\(path)': \(String(cString: strerror(errno)))")
    }
}

extension UnsafeRawBufferPointer {
    /// Returns the number of the line that contains the byte at `position`.
    func lineNumber(at position: Int) -> Int {
        self[..<Swift.min(position, count)].reduce(1) { $0 + ($1 == UInt8(ascii: "\n") ? 1 : 0) }
    }
}

internal import Crypto
internal import Files
internal import Glibc

/// Small text files that are not secret.
package enum TextFile {
    /// Maximum file size to read, in bytes.
    private static let byteCountMax = 1 << 20

    /// - Throws: ``CommandFailure`` with the path and the reason.
    package static func read(_ path: String) throws(CommandFailure) -> String { try text(bytes(path), path) }

    /// Reads a file that the caller has opened, and leaves it open.
    package static func read(descriptor: CInt, path: String) throws(CommandFailure) -> String {
        try text(bytes(descriptor: descriptor, path), path)
    }

    private static func text(_ bytes: [UInt8], _ path: String) throws(CommandFailure) -> String {
        guard let text = bytes.withUnsafeBytes({ TextEncoding.text($0) }) else {
            throw CommandFailure("'\(path)' is not UTF-8 text; save it as UTF-8")
        }
        return text
    }

    /// Reads a PEM file, tolerating invalid text around the objects, such as names that `openssl pkcs12` wrote in
    /// another machine's encoding.
    package static func readPEM(_ path: String) throws(CommandFailure) -> String {
        let bytes = try bytes(path)
        return bytes.withUnsafeBytes { TextEncoding.text($0) } ?? String(decoding: bytes, as: UTF8.self)
    }

    private static func bytes(_ path: String) throws(CommandFailure) -> [UInt8] {
        // Standard input from `kubectl exec -i` may be owned by root, and then cannot be reopened by path.
        let descriptor = path == "/dev/stdin" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw failure("cannot open", path) }
        defer { close(descriptor) }
        return try bytes(descriptor: descriptor, path)
    }

    private static func bytes(descriptor: CInt, _ path: String) throws(CommandFailure) -> [UInt8] {
        var content: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16_384)
        while content.count <= byteCountMax {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { throw failure("cannot read", path) }
            if count == 0 { return content }
            content += chunk.prefix(count)
        }
        throw CommandFailure("'\(path)' is larger than \(byteCountMax) bytes")
    }

    /// Atomically replaces a file, using ``DurableFile``.
    package static func write(_ text: String, to path: String) throws(CommandFailure) {
        do throws(FileFailure) {
            try DurableFile.write(text.utf8.span.bytes, to: path, mode: 0o644)
        } catch { throw CommandFailure("\(error)") }
    }

    private static func failure(_ action: String, _ path: String) -> CommandFailure {
        CommandFailure("\(action) '\(path)': \(String(cString: strerror(errno)))")
    }
}

extension String {
    /// Whether this is a non-empty word of printable ASCII characters, as names are. Rejects the empty or zero-filled
    /// content that a power failure can leave in a file.
    package var isVisibleASCII: Bool { !isEmpty && utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f } }
}

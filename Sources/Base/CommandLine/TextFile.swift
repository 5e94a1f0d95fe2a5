package import Crypto
internal import Files
internal import Glibc

/// Small text files that are not secret.
package enum TextFile {
    /// Maximum file size to read, in bytes.
    private static let byteCountMax = 1 << 20

    /// - Throws: ``CommandFailure`` with the path and the reason.
    package static func read(_ path: String) throws(CommandFailure) -> String {
        try decode(content(path), named: "'\(path)'").unwipedString
    }

    /// Reads a file that the caller has opened, and leaves it open.
    package static func read(descriptor: CInt, path: String) throws(CommandFailure) -> String {
        try decode(content(descriptor: descriptor, path), named: "'\(path)'").unwipedString
    }

    /// Reads a PEM file, tolerating invalid text around the objects, such as names that `openssl pkcs12` wrote in
    /// another machine's encoding.
    package static func readPEM(_ path: String) throws(CommandFailure) -> String {
        try decode(content(path), named: "'\(path)'", repairing: true).unwipedString
    }

    /// Reads a file of a data directory. One that a power cut has filled with zero bytes counts as empty.
    package static func readStored(_ path: String) throws(CommandFailure) -> String {
        let stored = try content(path)
        if stored.withUnsafeBytes({ bytes in bytes.allSatisfy { $0 == 0 } }) { return "" }
        return try decode(stored, named: "'\(path)'").unwipedString
    }

    /// Calls ``TextEncoding/decode(_:repairing:)``, and names the input if that fails.
    package static func decode(_ content: SecretBytes, named origin: String, repairing: Bool = false)
        throws(CommandFailure) -> SecretBytes
    {
        do { return try TextEncoding.decode(content, repairing: repairing) } catch {
            throw CommandFailure("\(origin) \(error.rawValue)")
        }
    }

    /// Reads the bytes of a file into memory that is wiped.
    package static func content(_ path: String) throws(CommandFailure) -> SecretBytes {
        // Standard input from `kubectl exec -i` may be owned by root, and then cannot be reopened by path.
        let descriptor = path == "/dev/stdin" ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw CommandFailure("cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        return try content(descriptor: descriptor, path)
    }

    private static func content(descriptor: CInt, _ path: String) throws(CommandFailure) -> SecretBytes {
        do { return try SecretBytes.readAll(from: descriptor, byteCountMax: byteCountMax) } catch {
            throw CommandFailure(error.message(about: "'\(path)'"))
        }
    }

    /// Atomically replaces a file, using ``DurableFile``.
    package static func write(_ text: String, to path: String) throws(CommandFailure) {
        do throws(FileFailure) {
            try DurableFile.write(text.utf8.span.bytes, to: path, mode: 0o644)
        } catch { throw CommandFailure("\(error)") }
    }
}

extension String {
    /// Whether this is a non-empty word of printable ASCII characters, as names are. Rejects the empty or zero-filled
    /// content that a power failure can leave in a file.
    package var isVisibleASCII: Bool { !isEmpty && utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f } }
}

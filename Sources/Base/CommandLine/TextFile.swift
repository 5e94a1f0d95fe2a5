package import Crypto
internal import Files
internal import Glibc
package import Synchronization

/// Small text files that are not secret.
package enum TextFile {
    /// Maximum file size to read, in bytes.
    private static let byteCountMax = 1 << 20

    /// What was read from pipes and inherited descriptors, by path. They may deliver it only once, but a client reads
    /// its CAs and its token again for each connection.
    package static let singleUseContents = Mutex<[String: SecretBytes]>([:])

    /// Whether the path names a descriptor of this process, as a shell's `<(command)` does.
    package static func isDescriptor(_ path: String) -> Bool {
        path == "/dev/stdin"
            || ["/dev/fd/", "/proc/self/fd/"].contains { path.hasPrefix($0) && UInt(path.dropFirst($0.count)) != nil }
    }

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
        let earlier = singleUseContents.withLock { $0[path] }
        if let earlier, isDescriptor(path) { return earlier }
        // A named pipe may have a new writer, but do not wait for one.
        let flags = O_RDONLY | O_CLOEXEC | (earlier == nil ? 0 : O_NONBLOCK)
        // Standard input from `kubectl exec -i` may be owned by root, and then cannot be reopened by path.
        let descriptor = path == "/dev/stdin" ? dup(STDIN_FILENO) : open(path, flags)
        guard descriptor >= 0 else {
            if let earlier { return earlier }
            throw CommandFailure("cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        if earlier != nil { _ = fcntl(descriptor, F_SETFL, 0) }
        let bytes = try content(descriptor: descriptor, path)
        if let earlier, bytes.count == 0 { return earlier }
        var status = stat()
        if isDescriptor(path) || fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO {
            singleUseContents.withLock { $0[path] = bytes }
        }
        return bytes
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

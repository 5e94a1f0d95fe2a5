package import Crypto
internal import Files
internal import Glibc

/// Files that other users must not read: keyrings, seal keys and certificates' private keys.
///
/// Paths may contain symbolic links; ``FileAccess`` decides which owner and mode are acceptable. Files are written with
/// owner-only permissions, and atomically: after a crash, a file has either its old or its new content.
package enum PrivateFile {
    /// Maximum file size to read, in bytes. Enough for the keyring of a cluster with 10,000 keys.
    static let byteCountMax = 4 << 20

    /// Reads a whole file.
    ///
    /// - Throws: ``KeyringError/file(_:)`` with the path and the reason.
    package static func read(_ path: String) throws(KeyringError) -> SecretBytes {
        // Non-blocking, since opening a named pipe would otherwise wait for a writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw failure("cannot open", path) }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failure("cannot inspect", path) }
        guard status.st_mode & S_IFMT == S_IFREG else { throw .file("'\(path)' is not a regular file") }
        switch FileAccess(status).violation(for: .currentReader) {
        case .ownedByOtherUser:
            throw .file("'\(path)' belongs to another user; make the user who runs conclave its owner")
        case .worldAccessible: throw .file("'\(path)' is open to every user of this machine; run: chmod 600 '\(path)'")
        case .accessibleToOtherGroup:
            throw .file("'\(path)' is open to a group that conclave does not run in; run: chmod 600 '\(path)'")
        case nil: break
        }
        do { return try SecretBytes.readAll(from: descriptor, byteCountMax: byteCountMax) } catch {
            throw .file(error.message(about: "'\(path)'"))
        }
    }

    /// Reads text, such as a PEM key or a token. Invalid characters are left for the caller's parser to skip or refuse.
    ///
    /// - Throws: As ``read(_:)``.
    package static func readText(_ path: String) throws(KeyringError) -> SecretBytes {
        let content = try read(path)
        do { return try TextEncoding.decode(content, repairing: true) } catch {
            throw .file("'\(path)' \(error.rawValue)")
        }
    }

    /// Atomically writes a file with mode 0600, using ``DurableFile``.
    ///
    /// - Throws: ``KeyringError/file(_:)`` with the path and the reason. Any existing file is then unchanged.
    package static func write(_ content: RawSpan, to path: String) throws(KeyringError) {
        do throws(FileFailure) { try DurableFile.write(content, to: path) } catch { throw .file("\(error)") }
    }

    /// Whether anything exists at `path`, readable or not.
    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0
    }

    /// Durably removes a file. Does nothing if it does not exist.
    ///
    /// - Throws: ``KeyringError/file(_:)`` with the path and the reason.
    package static func remove(_ path: String) throws(KeyringError) {
        do throws(FileFailure) { try DurableFile.remove(path) } catch { throw .file("\(error)") }
    }

    private static func failure(_ action: String, _ path: String) -> KeyringError {
        .file("\(action) '\(path)': \(String(cString: strerror(errno)))")
    }
}

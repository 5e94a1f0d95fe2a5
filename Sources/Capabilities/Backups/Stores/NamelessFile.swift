internal import Crypto
internal import Files
internal import Glibc

/// A snapshot on its way to or from S3. The file has no name, so nothing is left of it when the value goes, or the process. Its calls block.
final class NamelessFile: Sendable {
    private let descriptor: CInt
    /// For errors.
    private let origin: String

    /// Opens the file anew.
    var path: String { "/proc/self/fd/\(descriptor)" }

    /// An empty one.
    init(in directory: String) throws(FileFailure) {
        var name = Array("\(directory)/download-XXXXXX".utf8CString)
        (descriptor, origin) = (mkstemp(&name), directory)
        guard descriptor >= 0 else { throw FileFailure(operation: .write, path: directory, errno: errno) }
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        unlink(name)
    }

    /// Takes a file's name away.
    init(taking path: String) throws(FileFailure) {
        (descriptor, origin) = (open(path, O_RDONLY | O_CLOEXEC), path)
        guard descriptor >= 0 else { throw FileFailure(operation: .open, path: path, errno: errno) }
        unlink(path)
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    func append(_ bytes: SecretBytes) throws(FileFailure) { try writeAll(bytes.bytes, to: descriptor, named: origin) }

    func read(_ range: Range<Int>) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, done in
            while done < range.count {
                let count = pread(descriptor, buffer.baseAddress?.advanced(by: done), range.count - done, range.lowerBound + done)
                if count < 0 && errno == EINTR { continue }
                guard count > 0 else { throw FileFailure(operation: .read, path: origin, errno: count < 0 ? errno : EIO) }
                done += count
            }
        }
    }
}

internal import Crypto
internal import Files
internal import Glibc

/// An unlinked temporary file for a snapshot being uploaded to or downloaded from S3. It disappears when this object is
/// released or the process exits. Its methods block.
final class UnlinkedFile: Sendable {
    private let descriptor: CInt
    /// The path to show in errors.
    private let displayPath: String

    /// A path through which the file can be reopened.
    var path: String { "/proc/self/fd/\(descriptor)" }

    /// Creates an empty file.
    init(in directory: String) throws(FileFailure) {
        var name = Array("\(directory)/download-XXXXXX".utf8CString)
        descriptor = mkstemp(&name)
        displayPath = directory
        guard descriptor >= 0 else { throw FileFailure(operation: .write, path: directory, errno: errno) }
        _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        unlink(name)
    }

    /// Opens an existing file and unlinks it.
    init(unlinking path: String) throws(FileFailure) {
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        displayPath = path
        guard descriptor >= 0 else { throw FileFailure(operation: .open, path: path, errno: errno) }
        unlink(path)
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    func append(_ bytes: SecretBytes) throws(FileFailure) {
        try writeAll(bytes.bytes, to: descriptor, named: displayPath)
    }

    func read(_ range: Range<Int>) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, filledCount in
            while filledCount < range.count {
                let count = pread(
                    descriptor, buffer.baseAddress?.advanced(by: filledCount), range.count - filledCount,
                    range.lowerBound + filledCount)
                if count < 0 && errno == EINTR { continue }
                guard count > 0 else {
                    throw FileFailure(operation: .read, path: displayPath, errno: count < 0 ? errno : EIO)
                }
                filledCount += count
            }
        }
    }
}

internal import Files
internal import Glibc

/// A file descriptor that is closed when the last reference is released.
final class TrailFileHandle {
    private let descriptor: CInt
    private let path: String

    /// - Returns: Nil if there is no such file.
    init?(_ path: String, forWriting isWritable: Bool = false) throws(FileFailure) {
        let descriptor = open(path, (isWritable ? O_WRONLY : O_RDONLY) | O_CLOEXEC | O_NOFOLLOW)
        if descriptor < 0, errno == ENOENT { return nil }
        guard descriptor >= 0 else { throw FileFailure(operation: .open, path: path, errno: errno) }
        self.descriptor = descriptor
        self.path = path
    }

    deinit { close(descriptor) }

    var status: stat {
        var status = stat()
        fstat(descriptor, &status)
        return status
    }

    func seek(to offset: Int) { lseek(descriptor, offset, SEEK_SET) }

    /// Reads the next `byteCount` bytes, or fewer at the end of the file.
    func read(_ byteCount: Int) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: byteCount) { buffer, count in
            while count < byteCount,
                case let readCount = Glibc.read(descriptor, buffer.baseAddress?.advanced(by: count), byteCount - count),
                readCount != 0
            {
                guard readCount > 0 || errno == EINTR else {
                    throw FileFailure(operation: .read, path: path, errno: errno)
                }
                count += max(readCount, 0)
            }
        }
    }

    func write(_ bytes: [UInt8]) throws(FileFailure) { try writeAll(bytes.span.bytes, to: descriptor, named: path) }

    func synchronize() throws(FileFailure) {
        guard fdatasync(descriptor) == 0 else { throw FileFailure(operation: .synchronize, path: path, errno: errno) }
    }
}

import Crypto
import Files

/// Writes a new file that appears under its final name only when it is complete. Not thread-safe.
final class SnapshotOutput: SnapshotDestination {
    private let file: DurableFile
    private var hasher = SHA256Hasher()
    private(set) var byteCount: UInt64 = 0

    init(path: String) throws(FileFailure) { file = try DurableFile(path: path) }

    /// The file's path until it is published.
    var temporaryPath: String { file.temporaryPath }

    func write(_ bytes: [UInt8]) throws(FileFailure) {
        try file.write(bytes.span.bytes)
        hasher.update(bytes.span.bytes)
        byteCount += UInt64(bytes.count)
    }

    /// Syncs the content, renames the file to its final name, replacing any existing file, and syncs the rename.
    ///
    /// - Returns: The SHA-256 of the content.
    /// - Throws: The errors of ``DurableFile/publish()``.
    func publish() throws(FileFailure) -> Digest {
        try file.publish()
        return hasher.finalize()
    }

    /// Syncs the bytes written so far to disk.
    func synchronize() throws(FileFailure) { try file.synchronize() }

    /// Asks the kernel to drop the file's cached pages, so that the next read comes from the disk.
    func dropCache() { file.dropCache() }
}

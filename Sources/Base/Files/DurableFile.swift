internal import FoundationEssentials
package import Glibc

/// Writes a file atomically and durably: after a power failure, the path has either the old content or all of the new.
///
/// The content goes to a temporary file in the same directory, which is synced and renamed; then the directory is
/// synced. If the file system supports it, the temporary file is anonymous while it is written (`O_TMPFILE`, open(2)),
/// so a process or machine crash leaves nothing behind.
///
/// Not thread-safe. With several writers for one path, the last to publish wins, and its file is complete.
package final class DurableFile {
    /// The system calls that make content and names durable. Tests replace them to check their order.
    struct SystemCalls {
        var synchronize: (CInt) -> CInt = { fsync($0) }
        var rename: (String, String) -> CInt = { Glibc.rename($0, $1) }
    }

    private static let temporarySuffix = ".partial"
    /// The age at which a temporary file counts as abandoned. A large one may stay unmodified for hours while it is
    /// read back over a slow network.
    private static let secondsUntilAbandoned = 86_400
    /// `O_TMPFILE`, which Swift does not import.
    private static let anonymousFileFlags = 0o20000000 | O_DIRECTORY

    private let path: String
    /// Where the content can be read until it is published.
    package let temporaryPath: String
    /// The temporary file's path in the target directory. It exists only once `isLinked` is true.
    private let linkedTemporaryPath: String
    private var isLinked: Bool
    /// The temporary file's descriptor, for setting its mode and owner. This object closes it.
    package let descriptor: CInt
    private let systemCalls: SystemCalls
    private var isPublished = false

    /// - Parameter mode: Defaults to owner-only access.
    package convenience init(path: String, mode: mode_t = 0o600) throws(FileFailure) {
        try self.init(path: path, mode: mode, systemCalls: SystemCalls())
    }

    /// Writes a file whose name is never reused. Unlike ``write(_:to:mode:)`` it does not search the directory for
    /// leftovers of earlier attempts, so its cost does not grow with the number of files there.
    package static func writeOnce(_ content: RawSpan, to path: String) throws(FileFailure) {
        let file = try DurableFile(path: path, mode: 0o600, systemCalls: SystemCalls(), removesLeftovers: false)
        try file.write(content)
        try file.publish()
    }

    init(path: String, mode: mode_t, systemCalls: SystemCalls, removesLeftovers: Bool = true) throws(FileFailure) {
        self.path = path
        self.systemCalls = systemCalls
        // Writers use random names instead of a lock: some file systems have no locks, and on SMB a locked file cannot
        // be read back.
        let randomSuffix = String(UInt64.random(in: .min ... .max), radix: 16)
        linkedTemporaryPath =
            "\(path)\(Self.temporarySuffix)-\(String(repeating: "0", count: Self.digitCount - randomSuffix.utf8.count))\(randomSuffix)"
        let anonymousDescriptor = open(Self.parent(of: path), O_WRONLY | O_CLOEXEC | Self.anonymousFileFlags, mode)
        // An anonymous file is linked through /proc, which may not be mounted.
        if anonymousDescriptor >= 0, access("/proc/self/fd/\(anonymousDescriptor)", F_OK) == 0 {
            descriptor = anonymousDescriptor
            temporaryPath = "/proc/self/fd/\(anonymousDescriptor)"
            isLinked = false
        } else {
            if anonymousDescriptor >= 0 { close(anonymousDescriptor) }
            let namedDescriptor = open(linkedTemporaryPath, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode)
            guard namedDescriptor >= 0 else {
                throw FileFailure(operation: .createTemporaryFile, path: path, errno: errno)
            }
            descriptor = namedDescriptor
            temporaryPath = linkedTemporaryPath
            isLinked = true
        }
        if removesLeftovers { removeAbandonedFiles() }
    }

    /// The number of hex digits in a temporary file's name; enough that it cannot match a name that a user chose.
    private static let digitCount = 16

    /// Removes old temporary files left by crashes, which can be large in the case of snapshots.
    private func removeAbandonedFiles() {
        let directory = Self.parent(of: path)
        var ownStatus = stat()
        guard fstat(descriptor, &ownStatus) == 0,
            let fileNames = try? FileManager.default.contentsOfDirectory(atPath: directory)
        else { return }
        for name in fileNames where Self.isTemporaryFile(name, ofFileAt: path) {
            var status = stat()
            guard lstat("\(directory)/\(name)", &status) == 0 else { continue }
            // Compare with the file system's clock, which may be on another machine.
            if status.st_mtim.tv_sec < ownStatus.st_mtim.tv_sec - Self.secondsUntilAbandoned {
                unlink("\(directory)/\(name)")
            }
        }
    }

    /// Removes all temporary files that crashes have left for `path`, regardless of age. Safe only for the file's sole
    /// writer.
    package static func removeTemporaryFiles(of path: String) throws(FileFailure) {
        let directory = parent(of: path)
        for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
        where isTemporaryFile(name, ofFileAt: path) {
            try remove("\(directory)/\(name)")
        }
    }

    /// Removes the temporary file unless it was published.
    deinit {
        close(descriptor)
        if isLinked, !isPublished { unlink(linkedTemporaryPath) }
    }

    package func write(_ bytes: RawSpan) throws(FileFailure) { try writeAll(bytes, to: descriptor, named: path) }

    /// Syncs everything written so far to disk.
    package func synchronize() throws(FileFailure) {
        guard systemCalls.synchronize(descriptor) == 0 else {
            throw FileFailure(operation: .synchronize, path: path, errno: errno)
        }
    }

    /// Asks the kernel to drop cached pages, so that the next read comes from the disk. The kernel may ignore this.
    package func dropCache() { posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED) }

    /// Renames the file into place, replacing any existing file.
    ///
    /// - Throws: ``FileFailure``. If only the directory sync failed, the file is already in place.
    package func publish() throws(FileFailure) {
        try linkAndSynchronize()
        guard systemCalls.rename(linkedTemporaryPath, path) == 0 else {
            throw FileFailure(operation: .rename, path: path, errno: errno)
        }
        isPublished = true
        try Self.synchronize(Self.parent(of: path), systemCalls)
    }

    /// Moves the file into place unless the path already exists.
    ///
    /// - Returns: Whether the file was published. After an error it is not.
    package func publishIfNew() throws(FileFailure) -> Bool {
        try linkAndSynchronize()
        guard link(linkedTemporaryPath, path) == 0 else {
            guard errno != EEXIST, access(path, F_OK) != 0 else { return false }
            // The file system has no hard links. Fall back to a rename, which can race with another writer.
            guard systemCalls.rename(linkedTemporaryPath, path) == 0 else {
                throw FileFailure(operation: .rename, path: path, errno: errno)
            }
            return try syncDirectoryOrUnlink()
        }
        unlink(linkedTemporaryPath)
        return try syncDirectoryOrUnlink()
    }

    private func syncDirectoryOrUnlink() throws(FileFailure) -> Bool {
        isPublished = true
        do throws(FileFailure) {
            try Self.synchronize(Self.parent(of: path), systemCalls)
        } catch {
            unlink(path)
            throw error
        }
        return true
    }

    /// Links the temporary file and then syncs it. The order matters, since btrfs may not write out an anonymous file.
    private func linkAndSynchronize() throws(FileFailure) {
        if !isLinked {
            guard linkat(AT_FDCWD, temporaryPath, AT_FDCWD, linkedTemporaryPath, AT_SYMLINK_FOLLOW) == 0 else {
                throw FileFailure(operation: .createTemporaryFile, path: path, errno: errno)
            }
            isLinked = true
        }
        try synchronize()
    }
}

extension DurableFile {
    /// Returns the final name that a temporary file was meant to get, or nil if `name` is not a temporary file's.
    package static func targetName(ofTemporary name: String) -> String? {
        let number = name.suffix(1 + digitCount)
        let isNumbered = number.first == "-" && UInt64(number.dropFirst(), radix: 16) != nil
        // Temporary files of the first release have no number.
        let stem = isNumbered ? name.dropLast(number.count) : Substring(name)
        return stem.hasSuffix(temporarySuffix) ? String(stem.dropLast(temporarySuffix.count)) : nil
    }

    /// Whether the directory entry `name` is a temporary file for `path`. Always false for a path like "/", which names
    /// no file.
    static func isTemporaryFile(_ name: String, ofFileAt path: String) -> Bool {
        guard let file = path.split(separator: "/").last, let target = Self.targetName(ofTemporary: name) else {
            return false
        }
        return target == file
    }

    /// Writes a whole file.
    package static func write(_ content: RawSpan, to path: String, mode: mode_t = 0o600) throws(FileFailure) {
        let file = try DurableFile(path: path, mode: mode)
        try file.write(content)
        try file.publish()
    }

    /// Durably renames an already synced file within its directory.
    package static func rename(_ path: String, to newPath: String) throws(FileFailure) {
        guard Glibc.rename(path, newPath) == 0 else { throw FileFailure(operation: .rename, path: path, errno: errno) }
        try synchronize(parent(of: newPath))
    }

    /// Durably removes a file. Does nothing if it does not exist.
    package static func remove(_ path: String) throws(FileFailure) {
        guard unlink(path) == 0 else {
            guard errno == ENOENT else { throw FileFailure(operation: .remove, path: path, errno: errno) }
            return
        }
        try synchronize(parent(of: path))
    }

    /// Durably creates a directory with owner-only access.
    ///
    /// - Returns: False if the path already exists.
    @discardableResult
    package static func makeDirectory(_ path: String) throws(FileFailure) -> Bool {
        guard mkdir(path, 0o700) == 0 else {
            guard errno == EEXIST else { throw FileFailure(operation: .create, path: path, errno: errno) }
            return false
        }
        do throws(FileFailure) {
            try synchronize(path + "/..")
        } catch {
            rmdir(path)
            throw error
        }
        return true
    }

    private static func parent(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// Syncs a directory's entries to disk.
    private static func synchronize(_ directory: String, _ calls: SystemCalls = SystemCalls()) throws(FileFailure) {
        let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw FileFailure(operation: .open, path: directory, errno: errno) }
        defer { close(descriptor) }
        // Some file systems cannot sync a directory, and return EINVAL.
        guard calls.synchronize(descriptor) == 0 || errno == EINVAL else {
            throw FileFailure(operation: .synchronize, path: directory, errno: errno)
        }
    }
}

/// - Parameter path: Used in error messages.
package func writeAll(_ bytes: RawSpan, to descriptor: CInt, named path: String) throws(FileFailure) {
    try bytes.withUnsafeBytes { (bytes) throws(FileFailure) in
        var offset = 0
        while offset < bytes.count {
            let count = Glibc.write(descriptor, bytes.baseAddress?.advanced(by: offset), bytes.count - offset)
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { throw FileFailure(operation: .write, path: path, errno: count < 0 ? errno : EIO) }
            offset += count
        }
    }
}

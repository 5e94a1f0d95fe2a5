package import Files
internal import Glibc

/// A directory whose files several processes of one user read and replace, such as `~/.aws`.
package enum SharedFolder {
    private static let lockTimeout = Duration.seconds(5)

    /// Creates the directory and any missing parents, with owner-only access.
    package static func create(_ path: String) throws(FileFailure) {
        for end in path.indices.dropFirst().filter({ path[$0] == "/" }) + [path.endIndex]
        where access(String(path[..<end]), F_OK) != 0 {
            try DurableFile.makeDirectory(String(path[..<end]))
        }
    }

    /// Locks the directory itself, so that no lock file is left behind. Continues without the lock if the file system
    /// does not support locks, or after a timeout in case the holder is suspended.
    package static func withLock(_ path: String, _ body: () throws -> Void) async rethrows {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { if descriptor >= 0 { close(descriptor) } }
        let deadline = ContinuousClock.now + lockTimeout
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK, .now < deadline, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(10))
        }
        try body()
    }
}

package import CommandLine
internal import Glibc

/// A lock file that prevents two processes from using the same directory.
package enum DirectoryLock {
    package static func file(in directory: String) -> String { directory + "/lock" }

    /// Takes the lock and holds it until the process exits.
    ///
    /// - Parameter service: What the lock's holder runs, for the error message.
    /// - Parameter remedy: Advice for the error message if another process holds the lock.
    package static func acquire(in directory: String, of service: String, else remedy: String) throws(CommandFailure) {
        let path = file(in: directory)
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw CommandFailure("cannot open '\(path)': \(String(cString: strerror(errno)))")
        }
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            close(descriptor)
            throw CommandFailure("another process runs \(service) in '\(directory)'; \(remedy)")
        }
        // The descriptor stays open on purpose: the kernel releases the lock when the process exits for any reason.
    }
}

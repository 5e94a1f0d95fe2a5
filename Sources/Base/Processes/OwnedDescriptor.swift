internal import CLinux
package import CommandLine
package import Crypto
internal import Glibc

/// A file descriptor that is closed when the last reference is released.
package final class OwnedDescriptor: Sendable {
    package let rawValue: CInt

    /// - Parameter rawValue: The result of a system call that has just returned. If it is negative, `errno` is
    ///   reported.
    /// - Parameter action: Completes the error message "cannot ...".
    package init(_ rawValue: CInt, _ action: @autoclosure () -> String = "open a file") throws(CommandFailure) {
        guard rawValue >= 0 else {
            let reason = String(cString: strerror(errno))
            throw CommandFailure("cannot \(action()): \(reason)")
        }
        self.rawValue = rawValue
    }

    deinit { close(rawValue) }

    /// Creates an anonymous in-memory file that holds `parts`, positioned at its start.
    package static func inMemory(_ parts: [SecretBytes] = []) throws(CommandFailure) -> OwnedDescriptor {
        let file = try OwnedDescriptor(linux_memory_file(), "make a file in memory")
        for part in parts where !part.withUnsafeBytes({ FileHandles.writeUnescaped($0, to: file.rawValue) }) {
            throw CommandFailure("cannot fill a file in memory: \(String(cString: strerror(errno)))")
        }
        lseek(file.rawValue, 0, SEEK_SET)
        return file
    }

    /// The first 4 KiB of the file.
    package var leadingBytes: [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 4_096) { bytes, count in
            count = max(0, pread(rawValue, bytes.baseAddress, 4_096, 0))
        }
    }
}

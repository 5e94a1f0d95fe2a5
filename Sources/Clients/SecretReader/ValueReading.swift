package import CommandLine
package import Crypto
internal import Glibc
internal import Processes

/// Reads a secret value from a file or a pipe.
package enum ValueInput {
    /// AWS's limit on the size of a secret value.
    package static let byteCountMax = 65_536

    package static func read(file path: String) throws -> SecretBytes {
        let file = try OwnedDescriptor(open(path, O_RDONLY | O_CLOEXEC), "open '\(path)'")
        defer { withExtendedLifetime(file) {} }
        return try read(file.rawValue, named: "'\(path)'")
    }

    /// Reads to the end of the input; throws if it exceeds ``byteCountMax``.
    package static func read(_ descriptor: CInt, named origin: String) throws -> SecretBytes {
        do { return try SecretBytes.readAll(from: descriptor, byteCountMax: byteCountMax) } catch {
            if case .tooLarge = error { throw tooLongError }
            throw CommandFailure(error.message(about: origin))
        }
    }

    package static var tooLongError: CommandFailure {
        CommandFailure("the value is too long; it may have at most \(byteCountMax) bytes")
    }
}

extension SecretBytes {
    package func prefix(_ count: Int) -> SecretBytes {
        withUnsafeBytes { SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0.prefix(count))) }
    }
}

extension CommandFailure {
    /// Describes the system call that has just failed, using `errno`.
    ///
    /// - Parameter attempt: Completes the sentence "cannot ...".
    package init(attempt: @autoclosure () -> String) {
        let reason = String(cString: strerror(errno))
        self.init("cannot \(attempt()): \(reason)")
    }
}

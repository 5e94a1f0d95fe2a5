internal import CommandLine
internal import Crypto
internal import Glibc
internal import Processes

/// A file in memory for the program of `conclave with`. It needs no writable directory, and ends with the program.
struct InheritedFile {
    /// Above the descriptors that shell scripts redirect.
    private static let descriptorMin: CInt = 64

    let descriptor: CInt
    /// Names the program's process, so that its children can open the file without inheriting the descriptor.
    let path: String

    init(_ text: String) throws(CommandFailure) {
        descriptor = try Self.inheritedCopy(of: try OwnedDescriptor.inMemory([SecretBytes(utf8: text)]))
        guard let process = resolvedPath("/proc/self") else {
            throw CommandFailure(
                "cannot pass settings to the program through /proc: \(String(cString: strerror(errno))); mount it")
        }
        path = "\(process)/fd/\(descriptor)"
    }

    /// Returns a descriptor that stays open in the program.
    static func inheritedCopy(of file: OwnedDescriptor) throws(CommandFailure) -> CInt {
        let descriptor = withExtendedLifetime(file) { fcntl(file.rawValue, F_DUPFD, descriptorMin) }
        guard descriptor >= 0 else {
            throw CommandFailure("cannot pass a file to the program: \(String(cString: strerror(errno)))")
        }
        return descriptor
    }
}

/// Returns the absolute path without symbolic links; nil if there is no such file.
func resolvedPath(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    return String(cString: resolved)
}

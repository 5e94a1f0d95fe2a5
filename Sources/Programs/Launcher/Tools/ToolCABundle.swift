internal import AWSClient
internal import CSystemTrust
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Processes

/// Gives the program of `conclave with` a plain PEM file with the CAs that this process trusts.
enum ToolCABundle {
    /// Above the descriptors that shell scripts redirect.
    private static let descriptorMin: CInt = 64

    /// Returns an absolute path, since the program may change its directory; nil if the system has no bundle.
    static func path(for settings: ClientSettings) throws(CommandFailure) -> String? {
        if let pem = settings.tokenCABundle() { return try inheritedFile(with: pem) }
        guard let file = settings.caFile else {
            // Without a bundle, botocore would trust its own list of CAs instead of the system's.
            return absolutePath(EnvironmentVariables.text("SSL_CERT_FILE") ?? String(cString: system_ca_file()))
        }
        let pem = try ClientTLS.certificates(at: file)
        var status = stat()
        // AWS's SDKs read neither a directory nor UTF-16, whose size differs from the text's.
        let isPlainFile =
            stat(file, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && status.st_size == pem.utf8.count
        // The file in memory of an outer `conclave with` has no real path.
        if isPlainFile, let path = absolutePath(file) { return path }
        return try inheritedFile(with: pem)
    }

    /// Creates a file in memory, which needs no writable directory and ends with the program. The path names the
    /// program's process, so that its children can open the file without inheriting the descriptor.
    private static func inheritedFile(with text: String) throws(CommandFailure) -> String {
        let file = try OwnedDescriptor.inMemory([SecretBytes(utf8: text)])
        let descriptor = withExtendedLifetime(file) { fcntl(file.rawValue, F_DUPFD, descriptorMin) }
        guard descriptor >= 0, let process = absolutePath("/proc/self") else {
            throw CommandFailure(
                "cannot pass the CAs to the program through /proc: \(String(cString: strerror(errno))); "
                    + "give --ca-bundle with a PEM file")
        }
        return "\(process)/fd/\(descriptor)"
    }

    private static func absolutePath(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}

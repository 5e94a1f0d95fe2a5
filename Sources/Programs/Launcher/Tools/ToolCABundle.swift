internal import AWSClient
internal import CSystemTrust
internal import CommandLine
internal import Glibc
internal import HTTPClient

/// Gives the program of `conclave with` a plain PEM file with the CAs that this process trusts.
enum ToolCABundle {
    /// Returns an absolute path, since the program may change its directory; nil if the system has no bundle.
    static func path(for settings: ClientSettings) throws(CommandFailure) -> String? {
        if let pem = settings.tokenCABundle() { return try InheritedFile(pem).path }
        guard let file = settings.caFile else {
            // Without a bundle, botocore would trust its own list of CAs instead of the system's.
            return resolvedPath(EnvironmentVariables.text("SSL_CERT_FILE") ?? String(cString: system_ca_file()))
        }
        let pem = try ClientTLS.certificates(at: file)
        var status = stat()
        // AWS's SDKs read neither a directory nor UTF-16, whose size differs from the text's.
        let isPlainFile =
            stat(file, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && status.st_size == pem.utf8.count
        // The file in memory of an outer `conclave with` has no real path.
        if isPlainFile, let path = resolvedPath(file) { return path }
        return try InheritedFile(pem).path
    }
}

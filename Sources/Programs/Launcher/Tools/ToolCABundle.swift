internal import AWSClient
internal import CSystemTrust
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient

/// Gives the program of `conclave with` a plain PEM file with the CAs that this process trusts.
enum ToolCABundle {
    /// Returns an absolute path, since the program may change its directory; nil if the system has no bundle.
    static func path(for settings: ClientSettings) throws(CommandFailure) -> String? {
        if let pem = settings.tokenCABundle() { return try publicFile(with: pem) }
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
        return try publicFile(with: pem)
    }

    /// Returns a file that a child can still read after it has changed its user. Without a writable directory, it is a
    /// file in memory.
    ///
    /// The file is named after its content, and stays: another user could replace a directory that has been removed.
    private static func publicFile(with pem: String) throws(CommandFailure) -> String {
        // A PEM file may also have a private key.
        for parent in pem.contains("PRIVATE KEY") ? [] : ["/tmp", "/dev/shm"] {
            let directory = "\(parent)/conclave-ca-\(geteuid())"
            let file = "\(directory)/\(SHA256.hash(pem.utf8.span.bytes).hex).pem"
            mkdir(directory, 0o711)
            var status = stat()
            guard lstat(directory, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid(),
                status.st_mode & (S_IWGRP | S_IWOTH) == 0
            else { continue }
            if (try? TextFile.readPEM(file)) != pem, (try? TextFile.write(pem, to: file)) == nil { continue }
            if chmod(directory, 0o711) == 0, chmod(file, 0o644) == 0 { return file }
        }
        return try InheritedFile(pem).path
    }
}

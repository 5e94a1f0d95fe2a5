internal import Glibc
internal import Node
internal import Operator

extension ServeSettings {
    /// The operator's files that a start reads. Leaves out pipes, which can be read only once.
    var startupFiles: [StartupFile] {
        let certificate = certificateFiles.map { files in
            StartupFile.readOnly(files.certificate) {
                _ = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
            }
        }
        return [configurationFile, certificate].compactMap { $0 }.filter {
            var status = stat()
            return $0.path != "/dev/stdin" && stat($0.path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        }
    }
}

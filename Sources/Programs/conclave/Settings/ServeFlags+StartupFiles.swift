internal import CommandLine
internal import Glibc
internal import Node
internal import Operator

extension ServeFlags {
    /// Returns a check that reads the settings and the operator's files again, as a start would; none if one of them is
    /// a pipe, which can be read only once.
    func startupFiles(of source: SettingsSource) -> [StartupFile] {
        let fileSettings = ServeSettings.names.filter { $0.hasSuffix("-file") && !$0.hasPrefix("join-") }
        let paths = [configurationPath] + fileSettings.map { source.rawSetting($0)?.text }
        guard !paths.compactMap({ $0 }).contains(where: Self.isPipe) else { return [] }
        let check = StartupFile.readOnly(configurationPath ?? "settings") { [self] in
            guard let files = try ServeSettings(try self.source()).certificateFiles else { return }
            _ = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
        }
        return [check]
    }

    private static func isPipe(_ path: String) -> Bool {
        var status = stat()
        return path == "/dev/stdin" || stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO
    }
}

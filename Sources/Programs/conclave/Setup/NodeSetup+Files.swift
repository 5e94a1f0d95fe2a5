internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Keyring
internal import SecretReader

extension NodeSetup {
    /// By setting: where its file is copied to if the service cannot use the original.
    static let copies = [
        "tls-certificate-file": "tls.pem", "tls-key-file": "tls.key", "s3-ca-file": "s3-ca.pem",
        "s3-credentials-file": "s3-credentials",
    ].mapValues { "\(PackageFiles.directory)/\($0)" }

    /// Also true if the operator has deleted the original.
    static func isCopy(_ copy: String, upToDateWith original: String) -> Bool {
        !PrivateFile.exists(original) || (try? SystemdService.run(["cmp", "--silent", copy, original])) != nil
    }

    /// Ensures that the service can read the settings' files. A usable one stays in place, where renewals update it.
    func planCopies(of requested: inout RequestedSettings, among settings: [String: String], _ plan: inout SetupPlan)
        throws
    {
        for name in SetupSettingFlags.settingNames where name.hasSuffix("-file") {
            guard let path = settings[name] else { continue }
            var status = stat()
            guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
                throw CommandFailure("there is no file '\(path)'; name this machine's with --\(name)")
            }
            let isPublic = ["tls-certificate-file", "s3-ca-file"].contains(name)
            let isPrivate = FileAccess(status).violation(for: .init(user: service.user, groups: [status.st_gid])) == nil
            if isPublic || isPrivate, service.canRead(path) { continue }
            guard let copy = Self.copies[name], copy != path, requested.required[name] != nil else {
                throw CommandFailure(
                    "the service cannot use '\(path)'; keep it outside /home and /tmp, owned by root:conclave with mode 640"
                )
            }
            requested.required[name] = copy
            try plan.addFile(
                ValueInput.read(file: path), at: copy, mode: isPublic ? 0o644 : 0o640, group: service.group,
                summary: "Copy \(path) to \(copy) for the service; renew it there")
        }
    }

    func planOwnCA(_ pem: String?, settings: [String: String], _ plan: inout SetupPlan) throws {
        guard let pem else { return }
        guard settings["tls-certificate-file"] != nil else {
            throw CommandFailure("--ca-bundle is the CA of your own certificate; give --tls-certificate-file too")
        }
        try plan.addFile(
            SecretBytes(utf8: pem), at: PackageFiles.ca,
            summary: "Write your CA certificate for clients to \(PackageFiles.ca)")
    }

    func planConfiguration(_ newFile: ConfigurationFile, _ plan: inout SetupPlan) throws {
        guard newFile.text != file.text else { return }
        let path = PackageFiles.configuration
        try PackageFiles.regularFileStatus(path)
        let lines = newFile.settings.filter { file.operatorSettings[$0.key] == nil }.map { "\n        \($0): \($1)" }
        plan.add("Add to \(path):" + lines.sorted().joined()) {
            guard try TextFile.read(path) == file.text else {
                throw CommandFailure("'\(path)' was edited meanwhile")
            }
            try PackageFiles.write(SecretBytes(utf8: newFile.text), to: path)
        }
    }
}

extension SetupCommand {
    /// Keeps a token short enough to paste.
    private static let caCountMax = 8

    /// Returns only the file's certificates, since they will be public.
    func readCABundle() throws -> String? {
        guard let caBundle else { return nil }
        let text = try TextFile.readPEM(caBundle)
        guard let certificates = try? Certificate.bundle(pem: text), certificates.count <= Self.caCountMax else {
            throw CommandFailure(
                "'\(caBundle)' must have 1 to \(Self.caCountMax) certificates in PEM; give only your own CA")
        }
        return certificates.map(\.pem).joined()
    }
}

internal import CSystemTrust
internal import CommandLine
internal import Crypto
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import Operator
internal import SecretReader

/// The paths that the Debian packages' units use. Only root can write to their directories.
enum PackageFiles {
    static let directory = "/etc/conclave"
    static let configuration = PackagedNode.configurationFile
    static let sealKey = PackagedNode.defaultSealKeyFile
    static let ca = directory + "/ca.pem"
    static let progress = directory + "/setup.json"
    static let dropIn = "/etc/systemd/system/conclave.service.d/setup.conf"
    static let lockDirectory = "/run/conclave-setup"
    static let runnerEnvironment = "/etc/conclave-runner/runner.env"
    static let runnerCredentials = "/etc/conclave-runner/credentials"
    static let runnerCA = "/etc/conclave-runner/ca.pem"
    static let systemCAs = String(cString: system_ca_file())

    /// Writes a file atomically. One that exists keeps its owner, group and mode.
    static func write(_ content: SecretBytes, to path: String, mode: mode_t = 0o644, group: gid_t = 0) throws {
        try FileManager.default.createDirectory(
            at: URL(filePath: path).deletingLastPathComponent(), withIntermediateDirectories: true)
        let old = try regularFileStatus(path)
        let file = try DurableFile(path: path)
        guard fchown(file.descriptor, old?.st_uid ?? geteuid(), old?.st_gid ?? group) == 0,
            fchmod(file.descriptor, (old?.st_mode ?? mode) & 0o777) == 0
        else { throw CommandFailure(attempt: "set the owner of '\(path)'") }
        try file.write(content.bytes)
        try file.publish()
    }

    /// Returns nil if nothing is at `path`. Refuses a symbolic link, whose target something else manages.
    @discardableResult
    static func regularFileStatus(_ path: String) throws -> stat? {
        var status = stat()
        guard lstat(path, &status) == 0 else { return nil }
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw CommandFailure(
                "'\(path)' is a link or a special file, which setup does not write to; put a plain file there")
        }
        return status
    }
}

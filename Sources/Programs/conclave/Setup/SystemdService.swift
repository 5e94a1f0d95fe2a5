internal import CommandLine
internal import Crypto
internal import Glibc
internal import Processes
internal import SecretReader

/// A package's systemd unit, and the user of the same name.
///
/// Setup writes to the data directory only through programs that run as this user. Root thus follows no link there,
/// and leaves no file that the node cannot read.
struct SystemdService {
    private static let probeTimeoutSeconds = 10

    let name: String
    let user: uid_t
    let group: gid_t

    init(_ name: String) throws {
        guard let entry = getpwnam(name)?.pointee, (try? Self.run(["systemctl", "cat", name])) != nil else {
            throw CommandFailure("the service '\(name)' is missing; install the package \(name) first")
        }
        self.name = name
        user = entry.pw_uid
        group = entry.pw_gid
    }

    static func requireSystemd() throws {
        // sd_booted(3) makes the same test.
        guard access("/run/systemd/system", F_OK) == 0 else {
            throw CommandFailure(
                "setup needs a running systemd; without it, use 'conclave operator init' and 'conclave serve'")
        }
    }

    var isActive: Bool { (try? Self.run(["systemctl", "is-active", name])) != nil }
    var isEnabled: Bool { (try? Self.run(["systemctl", "is-enabled", name])) != nil }

    func enableAndStart() throws {
        try Self.run(["systemctl", "daemon-reload"])
        try Self.run(["systemctl", "enable", name])
        guard (try? Self.run(["systemctl", "start", name])) != nil else { throw failure("does not start") }
    }

    /// Describes a problem of the service, with the end of its log.
    func failure(_ problem: String) -> CommandFailure {
        let log = try? Self.run(["journalctl", "--unit", name, "--lines=8", "--output=cat"]).unwipedString.trimmed
        return CommandFailure("the service \(problem); 'journalctl -u \(name)' ends with:\n\(log ?? "")")
    }

    /// Whether the unit's `ProtectHome` or `PrivateTmp` hides an absolute path, or the target of its links.
    static func hides(_ path: String) -> Bool {
        let resolved = realpath(path, nil)
        defer { free(resolved) }
        return [path, resolved.map { String(cString: $0) } ?? path].contains(where: isInHiddenDirectory)
    }

    static func isInHiddenDirectory(_ path: String) -> Bool {
        ["/home/", "/root/", "/run/user/", "/tmp/", "/var/tmp/"].contains { (path + "/").hasPrefix($0) }
    }

    /// Returns the warnings that the running service has logged, each once.
    func warnings() -> [String] {
        struct Line: Decodable {
            let level: String
            let message: String
            let reason: String?
        }
        _ = try? Self.run(["journalctl", "--sync"])
        guard let id = try? Self.run(["systemctl", "show", "--property=InvocationID", "--value", name]).unwipedString,
            let log = try? Self.run([
                "journalctl", "_SYSTEMD_INVOCATION_ID=\(id.trimmed)", "--output=cat", "--lines=200",
            ])
        else { return [] }
        let lines = log.unwipedString.split(separator: "\n").compactMap {
            try? JSONText.value(Line.self, from: SecretBytes(utf8: String($0)))
        }
        return Set(lines.filter { $0.level == "warning" }.map { $0.message + ($0.reason.map { ": \($0)" } ?? "") })
            .sorted()
    }

    func canRead(_ path: String) -> Bool { !Self.hides(path) && (try? runAsUser(["test", "-r", path])) != nil }
    func canWrite(_ path: String) -> Bool { (try? probe(["test", "-w", path])) != nil }

    /// Returns the owner of a file, as the user sees it. Root may have no access to a share.
    func owner(of path: String) throws -> String {
        try probe(["stat", "--dereference", "--format=%u", path]).unwipedString.trimmed
    }

    /// Runs a short command as the user, and gives up if its file system hangs.
    private func probe(_ command: [String]) throws -> SecretBytes {
        let deadline = ContinuousClock.now + .seconds(Self.probeTimeoutSeconds)
        do { return try runAsUser(["timeout", "--signal=KILL", "\(Self.probeTimeoutSeconds)"] + command) } catch {
            throw .now < deadline ? error : CommandFailure("it does not answer")
        }
    }

    @discardableResult
    func conclave(_ arguments: [String], input: SecretBytes? = nil) throws -> SecretBytes {
        try runAsUser([ChildProcess.executablePath()] + arguments, input: input)
    }

    /// Runs a program in a session of its own, so that the user gets no access to root's terminal.
    @discardableResult
    func runAsUser(_ command: [String], input: SecretBytes? = nil) throws -> SecretBytes {
        try Self.run(
            ["setsid", "--wait", "setpriv", "--reuid=\(user)", "--regid=\(group)", "--init-groups"] + command,
            input: input)
    }

    /// Runs a program without the caller's environment, and returns its output. Throws its error message if it fails.
    @discardableResult
    static func run(_ command: [String], input: SecretBytes? = nil) throws -> SecretBytes {
        let input = try OwnedDescriptor.inMemory(input.map { [$0] } ?? [])
        let output = try OwnedDescriptor.inMemory()
        let errors = try OwnedDescriptor.inMemory()
        defer { withExtendedLifetime((input, output)) {} }
        let process = try ChildProcess.start(
            "/usr/bin/env", ["--chdir=/", "PATH=/usr/sbin:/usr/bin:/sbin:/bin"] + command, environment: [nil],
            input: input.rawValue, output: output.rawValue, error: errors.rawValue)
        guard ChildProcess.wait(for: process) == .success else {
            let message = String(decoding: errors.leadingBytes, as: UTF8.self).trimmingPrefix("Error: ").trimmed
            throw CommandFailure(message.isEmpty ? "'\(command.joined(separator: " "))' failed" : message)
        }
        lseek(output.rawValue, 0, SEEK_SET)
        return try ValueInput.read(output.rawValue, named: "a program's output")
    }
}

internal import CLinux
internal import CSystemTrust
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Processes
internal import Synchronization

/// Runs untrusted programs under bubblewrap. They get their own processes, users and file system, but share the host's
/// network.
final class Sandbox: Sendable {
    /// The path of the CA bundle on Amazon Linux, where AWS's rotation templates expect it.
    static let caBundlePath = "/etc/pki/tls/cert.pem"
    /// The user and group ID inside the sandbox, and also outside if the runner is root. Not `nobody`, since that
    /// user's other processes could inspect the sandbox.
    static let userID: uid_t = 65_533
    static let systemCAFile = access(system_ca_file(), R_OK) == 0 ? String(cString: system_ca_file()) : nil
    private static let debianCABundlePath = "/etc/ssl/certs/ca-certificates.crt"
    /// Address space that a process may reserve beyond its memory limit. Thread stacks count against RLIMIT_DATA even
    /// when unused.
    private static let extraAddressSpaceMiB = 1_024

    struct Job: Sendable {
        var command: [String]
        var memoryMiB = 128
        var environment = [
            "PATH": "/usr/local/bin:/usr/bin:/bin", "LANG": "C.UTF-8", "TZ": ":UTC", "SSL_CERT_FILE": caBundlePath,
        ]
        var fileSystem = SandboxFileSystem()
        var workingDirectory = "/tmp"
        var input: SecretBytes?
        /// Overrides the default size of /tmp.
        var tmpByteCount: Int?
        /// An additional host name for 127.0.0.1.
        var loopbackName = ""
    }

    /// Whether functions trust `--trust-file`, and not the system's authorities.
    let hasOwnTrustFile: Bool
    private let trustFile: String?
    private let processesMax: Int
    private let tmpByteCount: Int
    private let hasPassedCheck = Atomic(false)

    /// - Parameter trustFile: The CA bundle; nil for the system's.
    init(trustFile: String?, processesMax: Int, tmpByteCount: Int) {
        hasOwnTrustFile = trustFile != nil
        self.trustFile = trustFile ?? Self.systemCAFile
        self.processesMax = processesMax
        self.tmpByteCount = tmpByteCount
    }

    /// Checks that this host can create a sandbox, to distinguish a host problem from a failing program.
    func checkHostSupport() async throws {
        guard !hasPassedCheck.load(ordering: .relaxed) else { return }
        let result = try await makeProcess(for: Job(command: ["true"])).run(ProcessTimer(.seconds(20)))
        guard result.exitStatus == .exited(0) else {
            let reason = result.lines.last ?? "it gives no reason"
            throw FunctionFailure.unavailable(
                "The runner cannot make a sandbox, which needs bubblewrap 0.8 and user namespaces: \(reason)\(Self.appArmorAdvice)"
            )
        }
        hasPassedCheck.store(true, ordering: .relaxed)
    }

    /// Advice for hosts that restrict user namespaces through AppArmor, as Ubuntu does since 24.04.
    private static var appArmorAdvice: String {
        guard (try? TextFile.read("/proc/sys/kernel/apparmor_restrict_unprivileged_userns"))?.first == "1" else {
            return ""
        }
        return
            ". This machine has kernel.apparmor_restrict_unprivileged_userns=1, so run the runner under the AppArmor profile conclave-runner "
            + "(docs/use/functions.md#ubuntu-and-apparmor)."
    }

    func run(_ job: Job, _ timer: ProcessTimer) async throws -> WatchedProcess.RunResult {
        try await checkHostSupport()
        return try await makeProcess(for: job).run(timer)
    }

    private func makeProcess(for job: Job) throws -> WatchedProcess {
        let bubblewrap = try Self.findBubblewrap()
        let infoFile = try OwnedDescriptor.inMemory()
        var fileSystem = try makeFileSystem(for: job)
        // Make sandboxes the OOM killer's first choice.
        var command = ["/usr/bin/choom", "-n", "1000", "--", bubblewrap]
        command += [
            "--die-with-parent", "--new-session", "--unshare-pid", "--unshare-ipc", "--unshare-uts",
            "--unshare-cgroup-try",
        ]
        command += [
            "--hostname", "localhost", "--info-fd", fileSystem.passDescriptor(infoFile), "--seccomp",
            fileSystem.passDescriptor(try Self.seccompFilter()),
        ]
        command += [
            "--proc", "/proc", "--dev", "/dev", "--perms", "1777", "--size", "\(job.tmpByteCount ?? tmpByteCount)",
            "--tmpfs", "/tmp",
        ]
        let userArguments = Self.switchUserArguments(bubblewrap, &fileSystem)
        // Remount /dev and / read-only, since both are memory-backed and have no size limit.
        command += fileSystem.arguments + ["--remount-ro", "/dev", "--remount-ro", "/"]
        // PID 1 belongs to bubblewrap and has none of the limits, so /proc/1/mem must not be writable.
        command += userArguments + ["--remount-ro", "/proc", "--chdir", job.workingDirectory, "--"]
        // Because prlimit runs inside the user namespace, the process limit counts only this sandbox's processes (since
        // Linux 5.14).
        command += [
            "/usr/bin/prlimit", "--nproc=\(processesMax)",
            "--data=\((job.memoryMiB + Self.extraAddressSpaceMiB) << 20)",
            "--nofile=1024", "--core=0",
        ]
        // Keep the job's variables off the command line, which every user can read. Pass them as V0, V1 and so on until
        // the final exec, so that LD_PRELOAD cannot affect the programs that build the sandbox. GNU env expands `${V0}`
        // to a single word, and does so before `-i` clears the environment.
        let entries = job.environment.map { "\($0.key)=\($0.value)" }
        command += ["/usr/bin/env", "-S", "-i --" + entries.indices.map { " ${V\($0)}" }.joined()] + job.command
        return WatchedProcess(
            command: command, environment: entries.enumerated().map { "V\($0.offset)=\($0.element)" },
            input: try job.input.map { try OwnedDescriptor.inMemory([$0]) }, extraDescriptors: fileSystem.files,
            sandboxProcesses: SandboxProcesses(infoFile: infoFile, memoryMiB: job.memoryMiB))
    }

    /// Returns the arguments that switch to the sandbox user.
    ///
    /// A user namespace created by root would still own root's files and would ignore the process limit. So root only
    /// sets up the mounts, whose sources may be inaccessible to other users, and a second bubblewrap creates the
    /// namespace as a user that owns nothing.
    private static func switchUserArguments(_ bubblewrap: String, _ fileSystem: inout SandboxFileSystem) -> [String] {
        let namespace = ["--unshare-user", "--disable-userns", "--uid", "\(userID)", "--gid", "\(userID)"]
        guard getuid() == 0 else { return namespace }
        let sandboxPath = "/var/runtime/bwrap"
        fileSystem.mount(bubblewrap, at: sandboxPath)
        return [
            "--cap-drop", "ALL", "--cap-add", "CAP_SETUID", "--cap-add", "CAP_SETGID", "--",
            "/usr/bin/setpriv", "--reuid=\(userID)", "--regid=\(userID)", "--clear-groups", "--inh-caps=-all",
            sandboxPath,
            "--dev-bind", "/", "/",
        ] + namespace
    }

    private func makeFileSystem(for job: Job) throws -> SandboxFileSystem {
        var fileSystem = job.fileSystem
        try fileSystem.addFile("function:x:\(Self.userID):\(Self.userID)::/tmp:/bin/sh\n", at: "/etc/passwd")
        try fileSystem.addFile("function:x:\(Self.userID):\n", at: "/etc/group")
        try fileSystem.addFile("passwd: files\ngroup: files\nhosts: files dns\n", at: "/etc/nsswitch.conf")
        try fileSystem.addFile(
            "127.0.0.1 localhost \(job.loopbackName)\n" + ((try? TextFile.read("/etc/hosts")) ?? ""), at: "/etc/hosts")
        if let trustFile {
            try fileSystem.addFile(copyOf: trustFile, at: Self.caBundlePath)
            fileSystem.addSymlink(Self.debianCABundlePath, to: Self.caBundlePath)
        }
        return fileSystem
    }

    private static func seccompFilter() throws(CommandFailure) -> OwnedDescriptor {
        var count = 0
        let start = linux_sandbox_filter(&count)
        return try .inMemory([SecretBytes(copying: UnsafeRawBufferPointer(start: start, count: count))])
    }

    private static func findBubblewrap() throws(FunctionFailure) -> String {
        let folders = (EnvironmentVariables.text("PATH") ?? "/usr/bin").split(separator: ":").filter {
            $0.hasPrefix("/")
        }
        guard let path = folders.map({ "\($0)/bwrap" }).first(where: { (path: String) in access(path, X_OK) == 0 })
        else {
            throw .unavailable("The runner cannot make a sandbox: install bubblewrap on its machine.")
        }
        return path
    }
}

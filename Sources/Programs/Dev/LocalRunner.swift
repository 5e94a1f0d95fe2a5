internal import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import Processes
internal import Runner

/// The function runner of a local cluster. Its folder has the same layout as a node's, so the scripts in Cluster/ stop
/// it the same way.
struct LocalRunner {
    private static let graceSeconds = 5
    private static let stopTimeout = Swift.Duration.seconds(20)

    let folder: String
    private let exitsWithParent: Bool
    private var arguments: [String] = []
    private var childPID: pid_t?
    private var parentDeathPipe: ParentDeathPipe?
    private var restartsLeft = 10

    /// - Parameter exitsWithParent: Whether the runner exits when this process does.
    init(in clusterFolder: String, exitsWithParent: Bool) {
        folder = clusterFolder + "/runner"
        self.exitsWithParent = exitsWithParent
    }

    var credentialsFile: String { folder + "/credentials" }
    private var workDirectory: String { folder + "/data" }
    private var pidFile: String { folder + "/pid" }
    private var logFile: String { folder + "/log" }
    /// Exists if the runner was started where it cannot make a sandbox.
    private var noSandboxMarker: String { folder + "/no-sandbox" }

    /// The running runner, if any. The ID in the pid file may have been reused, so the command line must name the work
    /// directory, possibly under a parent folder's former name.
    private var runningProcess: (process: pid_t, arguments: [String])? {
        guard let process = (try? TextFile.read(pidFile)).flatMap({ pid_t($0.trimmed) }),
            let command = FileManager.default.contents(atPath: "/proc/\(process)/cmdline")
        else { return nil }
        let commandLine = String(decoding: command, as: UTF8.self).split(separator: "\0").map { String($0) }
        let pathSuffix = "/" + workDirectory.split(separator: "/").suffix(3).joined(separator: "/")
        return commandLine.contains { $0.hasSuffix(pathSuffix) } ? (process, Array(commandLine.dropFirst())) : nil
    }

    /// Starts the runner, replacing one that is running with different arguments or without a sandbox. The remedy for
    /// the latter, such as an AppArmor profile, reaches only a new process.
    mutating func run(with options: [String]) async throws {
        arguments = ["function", "runner", "--work-dir", workDirectory, "--shared-credentials-file", credentialsFile]
        arguments += ["--shutdown-grace-seconds", "\(Self.graceSeconds)"] + options
        let lacksSandbox = access(noSandboxMarker, F_OK) == 0
        guard exitsWithParent || lacksSandbox || runningProcess?.arguments != arguments else { return }
        await stop()
        try await checkSandbox()
        try start()
    }

    /// Warns if no sandbox can be made. The runner starts anyway, since generated passwords and URLs need none.
    private func checkSandbox() async throws {
        guard let problem = await SandboxSupport.problem() else {
            unlink(noSandboxMarker)
            return
        }
        FileHandles.warn(
            "built-in rotation of database passwords cannot work here, nor can your own programs as functions. "
                + "\(problem)\nEverything else works. To rotate, give this machine what docs/use/functions.md#the-runner "
                + "lists, and start again.")
        try TextFile.write(problem + "\n", to: noSandboxMarker)
    }

    private mutating func start() throws {
        let log = try OwnedDescriptor(
            open(logFile, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600), "open '\(logFile)'")
        defer { withExtendedLifetime(log) {} }
        parentDeathPipe = exitsWithParent ? try ParentDeathPipe() : nil
        // These variables would give the runner a different identity, or let it report for this process's unit.
        let environment = EnvironmentVariables.entries {
            !$0.hasPrefix("AWS_") && !$0.hasPrefix(EnvironmentVariables.prefix) && $0 != SystemdNotifier.socketVariable
        }
        let process = try ChildProcess.start(
            try ChildProcess.executablePath(), arguments, environment: environment + [nil],
            input: parentDeathPipe?.input,
            output: log.rawValue, error: log.rawValue)
        parentDeathPipe?.bind(process)
        do { try TextFile.write("\(process)\n", to: pidFile) } catch {
            // Without a pid file, the process could never be found again.
            kill(process, SIGKILL)
            throw error
        }
        childPID = process
    }

    /// Restarts the runner if it has crashed. A runner that was stopped or exited by itself stays down.
    mutating func restartIfCrashed() {
        guard let exit = childPID.flatMap(ChildProcess.reapIfEnded) else { return }
        childPID = nil
        guard case .signalled(let signal) = exit, signal != SIGTERM, restartsLeft > 0 else {
            return FileHandles.printToStandardError("the runner has ended, so no secret rotates; see '\(logFile)'")
        }
        restartsLeft -= 1
        FileHandles.printToStandardError("the runner was ended by signal \(signal), and is started again")
        do { try start() } catch { FileHandles.printToStandardError("\(error)") }
    }

    /// Stops the runner, and returns once it has exited.
    mutating func stop() async {
        guard let process = childPID ?? runningProcess?.process else { return }
        kill(process, SIGTERM)
        let deadline = ContinuousClock.now + Self.stopTimeout
        while childPID == nil ? runningProcess != nil : waitpid(process, nil, WNOHANG) == 0 {
            if ContinuousClock.now >= deadline { kill(process, SIGKILL) }
            try? await Task.sleep(for: .milliseconds(20))
        }
        childPID = nil
    }
}

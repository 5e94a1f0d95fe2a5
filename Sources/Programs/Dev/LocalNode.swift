internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Operator
internal import Processes

/// One node of a local cluster: a folder with its data, addresses, log and pid file.
struct LocalNode: Sendable {
    /// The node's listeners. The raw value names both the option of `conclave serve` and the file that stores the
    /// address.
    enum Listener: String, CaseIterable {
        case api = "listen"
        case peers = "peer-listen"
        case ops = "ops-listen"

        /// The port at which the search for a free one starts. Peer ports are random so that clusters rarely collide on
        /// them, and their nodes find each other again when all restart at once.
        var firstPort: Int { self == .peers ? .random(in: 20_000..<32_000) : 7_443 }
    }

    /// The information that a node needs to join the cluster.
    struct JoinInfo {
        /// The peer addresses of existing members, separated by commas.
        let peers: String
        let token: SecretBytes
    }

    /// The variables that are safe to inherit, because they cannot point a node at another node's files or addresses.
    private static let safeVariables = Set(
        [
            "audit", "connections-max", "event-loops", "hold-renew-seconds", "log-level", "requests-per-second-max",
            "reserve-free-bytes",
            "shutdown-grace-seconds",
            "tls-names", "watchers-max",
        ].map(EnvironmentVariables.name))

    /// The variables that are set, but that `conclave dev` does not pass to its nodes. Leaves out the data directory,
    /// which the `env` file of every local cluster exports.
    static var ignoredVariables: [String] {
        EnvironmentVariables.unknownNames(among: EnvironmentVariables.names, settings: ["data-dir"])
            .filter { !safeVariables.contains($0) && EnvironmentVariables.text($0) != nil }
    }

    /// Returns the environment variables that a node inherits. Under `conclave dev` the environment may be meant for
    /// another node on this machine, so only safe ones pass; under the scripts in Cluster/ it is meant for these nodes.
    static func variables(exitsWithParent: Bool) -> Set<String> {
        exitsWithParent
            ? safeVariables
            : Set(EnvironmentVariables.names).subtracting([
                EnvironmentVariables.secretAccessKey, EnvironmentVariables.joinToken,
            ])
    }

    let number: Int
    let folder: String
    /// The size of the log when the node was last started.
    private var logStartOffset: off_t = 0
    /// The node's process ID, if this process started it.
    private var childPID: pid_t?
    /// Makes the node exit when this process does; nil if the node may outlive it.
    private var parentDeathPipe: ParentDeathPipe?

    /// - Parameter clusterFolder: The cluster's folder.
    init(number: Int, in clusterFolder: String) {
        self.number = number
        folder = "\(clusterFolder)/node-\(number)"
    }

    var directory: DataDirectory { DataDirectory(path: folder + "/data") }
    private var pidFile: String { folder + "/pid" }
    private var logFile: String { folder + "/log" }

    // MARK: Addresses

    func address(_ listener: Listener) throws(CommandFailure) -> String {
        try TextFile.read("\(folder)/\(listener.rawValue)").trimmed
    }

    /// The node's saved ports, which it reuses if they are free.
    var ports: [Int] { Listener.allCases.compactMap(port) }

    private func port(_ listener: Listener) -> Int? {
        (try? address(listener))?.split(separator: ":").last.flatMap { Int($0) }
    }

    /// Assigns the node's addresses, keeping the previous ones unless something else has taken them.
    func chooseAddresses(_ ports: inout LocalPorts) throws(CommandFailure) {
        for listener in Listener.allCases {
            if let port = port(listener), LocalPorts.reserve(port) { continue }
            try TextFile.write(
                "127.0.0.1:\(try ports.take(from: listener.firstPort))\n", to: "\(folder)/\(listener.rawValue)")
        }
    }

    /// Whether the node's previous peer port is still available, so that the other nodes can find it.
    var keepsPeerAddress: Bool { port(.peers).map(LocalPorts.reserve) ?? false }

    // MARK: Process

    /// The node's process ID, if it is running.
    var pid: pid_t? {
        guard let childPID else { return externalPID }
        // WNOWAIT leaves the exit status for `takeExitOutcome`.
        var exitInfo = siginfo_t()
        let isChild = waitid(P_PID, id_t(childPID), &exitInfo, WEXITED | WNOHANG | WNOWAIT) == 0
        return isChild && exitInfo.si_signo == 0 ? childPID : nil
    }

    /// The node's process ID if another process started it. The ID in the pid file may have been reused, so the command
    /// line must name the data directory, possibly under a parent folder's former name. A process that has only just
    /// started has no command line yet.
    private var externalPID: pid_t? {
        guard let process = (try? TextFile.read(pidFile)).flatMap({ pid_t($0.trimmed) }),
            let command = FileManager.default.contents(atPath: "/proc/\(process)/cmdline")
        else { return nil }
        let arguments = String(decoding: command, as: UTF8.self).split(separator: "\0").map { String($0) }
        let pathSuffix = "/" + directory.path.split(separator: "/").suffix(3).joined(separator: "/")
        return arguments.contains { $0.hasSuffix(pathSuffix) || DataDirectory.isSameFile($0, directory.path) }
            ? process : nil
    }

    /// Starts the node's process.
    ///
    /// - Parameter exitsWithParent: Whether the node exits when this process does.
    mutating func start(_ joinInfo: JoinInfo? = nil, exitsWithParent: Bool) throws {
        var arguments = ["serve", "--data-dir", directory.path]
        for listener in Listener.allCases { arguments += ["--" + listener.rawValue, try address(listener)] }
        if exitsWithParent { arguments.append("--follow-clock-jumps") }
        if let joinInfo { arguments += ["--join", joinInfo.peers] }
        // The node creates this file again once it serves.
        unlink(directory.apiAddressFile)
        let log = open(logFile, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard log >= 0 else {
            throw CommandFailure("cannot open '\(logFile)': \(String(cString: strerror(errno)))")
        }
        defer { close(log) }
        logStartOffset = lseek(log, 0, SEEK_END)
        let token = joinInfo.map { SecretBytes(EnvironmentVariables.joinToken + "=", $0.token, "\0") }
        parentDeathPipe = exitsWithParent ? try ParentDeathPipe() : nil
        let process = try ChildProcess.startConclave(
            arguments, variables: Self.variables(exitsWithParent: exitsWithParent), extraEntry: token,
            input: parentDeathPipe?.input,
            output: log, error: log)
        parentDeathPipe?.bind(process)
        childPID = process
        do {
            try TextFile.write("\(process)\n", to: pidFile)
        } catch {
            // Without a pid file, the process could never be found again.
            kill(process, SIGKILL)
            throw error
        }
    }

    /// How a node that this process started has exited.
    enum ExitOutcome {
        /// Exited with status 0, by itself or on request.
        case stopped
        /// Failed; the text gives the exit status or the signal.
        case failed(String)
    }

    /// Reaps the node's process.
    ///
    /// - Returns: Nil while it is running, and once its exit has been reported.
    func takeExitOutcome() -> ExitOutcome? {
        switch childPID.flatMap(ChildProcess.reapIfEnded) {
        case nil: nil
        case .exited(0): .stopped
        case .exited(let status): .failed("with status \(status)")
        case .signalled(let signal): .failed("by signal \(signal)")
        }
    }

    /// Whether the node was ever started.
    var hasRun: Bool { access(logFile, F_OK) == 0 }

    /// Whether the node has served clients since its last start.
    var hasServed: Bool { access(directory.apiAddressFile, F_OK) == 0 }

    /// Explains why the node exited before it served.
    var startupFailureMessage: String {
        guard access(directory.removedMarkerFile, F_OK) == 0 else {
            let reason = logTail.split(separator: "\n").last.map { ": \($0)" } ?? ""
            return "node \(number) ended as it started\(reason)"
        }
        return
            "the cluster has removed node \(number). To put a new one in its place, throw its data away and start again; run: rm -r \(directory.path.shellQuoted)"
    }

    /// The end of what the node has logged since its last start.
    private var logTail: String {
        let log = open(logFile, O_RDONLY | O_CLOEXEC)
        guard log >= 0 else { return "" }
        defer { close(log) }
        var text = [UInt8](repeating: 0, count: 4_096)
        lseek(log, max(logStartOffset, lseek(log, 0, SEEK_END) - text.count), SEEK_SET)
        let count = read(log, &text, text.count)
        return String(decoding: text.prefix(max(0, count)), as: UTF8.self)
    }
}

internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Operator
internal import Processes

/// One node of a cluster on this machine: a folder with its data, its addresses, its log and the id of its process.
struct LocalNode: Sendable {
    /// Where it listens. The name is that of the option of `conclave serve`, and of the file that keeps the address.
    enum Listener: String, CaseIterable {
        case api = "listen"
        case peers = "peer-listen"
        case ops = "ops-listen"

        /// Nodes of several clusters find each other again when all come back at once, so their ports for each other seldom meet.
        var firstPort: Int { self == .peers ? .random(in: 20_000..<32_000) : 7_443 }
    }

    /// How a node needs to be asked to join.
    struct Invitation {
        /// Of members, separated by commas.
        let peers: String
        let token: SecretBytes
    }

    /// Settings that would not lead a node to the files and addresses of another one.
    private static let harmless = Set(
        [
            "audit", "connections-max", "event-loops", "log-level", "requests-per-second-max", "reserve-free-bytes", "shutdown-grace-seconds",
            "tls-names", "watchers-max",
        ].map(Variables.name))

    /// What a node takes from the environment. `conclave dev` may find there what is for another node of this machine; who runs the scripts in
    /// Cluster/ means their nodes.
    static func variables(isTied: Bool) -> Set<String> {
        isTied ? harmless : Set(Variables.names).subtracting([Variables.secretAccessKey, Variables.joinToken])
    }

    let number: Int
    let folder: String
    /// How long the log was when the node was last started.
    private var logStart: off_t = 0
    /// Its process, if this process has started it.
    private var child: pid_t?
    private var tie: ProcessTie?

    /// - Parameter cluster: The cluster's folder.
    init(number: Int, in cluster: String) {
        self.number = number
        folder = "\(cluster)/node-\(number)"
    }

    var directory: DataDirectory { DataDirectory(path: folder + "/data") }
    private var processFile: String { folder + "/pid" }
    private var logFile: String { folder + "/log" }

    // MARK: Addresses

    func address(_ listener: Listener) throws(CommandFailure) -> String { try TextFile.read("\(folder)/\(listener.rawValue)").trimmed }

    /// The ports that it will have again, if it can.
    var ports: [Int] { Listener.allCases.compactMap(port) }

    private func port(_ listener: Listener) -> Int? { (try? address(listener))?.split(separator: ":").last.flatMap { Int($0) } }

    /// Gives it addresses: those that it had, as far as nobody else has taken them.
    func chooseAddresses(_ ports: inout LocalPorts) throws(CommandFailure) {
        for listener in Listener.allCases {
            if let port = port(listener), LocalPorts.reserve(port) { continue }
            try TextFile.write("127.0.0.1:\(try ports.take(from: listener.firstPort))\n", to: "\(folder)/\(listener.rawValue)")
        }
    }

    /// Whether the others can find it where it was.
    var keepsPeerAddress: Bool { port(.peers).map(LocalPorts.reserve) ?? false }

    // MARK: Its process

    /// Its process, if it runs.
    var process: pid_t? {
        guard let child else { return strangerProcess }
        // Its status is left for `takeEnding`.
        var ending = siginfo_t()
        let isThere = waitid(P_PID, id_t(child), &ending, WEXITED | WNOHANG | WNOWAIT) == 0
        return isThere && ending.si_signo == 0 ? child : nil
    }

    /// The same when another process has started it. The id that the file holds may have become another program's, so the command line counts, which
    /// names the data, perhaps by the name that a folder above had before. A process that has just been started has none yet.
    private var strangerProcess: pid_t? {
        guard let process = (try? TextFile.read(processFile)).flatMap({ pid_t($0.trimmed) }),
            let command = FileManager.default.contents(atPath: "/proc/\(process)/cmdline")
        else { return nil }
        let words = String(decoding: command, as: UTF8.self).split(separator: "\0").map { String($0) }
        let place = "/" + directory.path.split(separator: "/").suffix(3).joined(separator: "/")
        return words.contains { $0.hasSuffix(place) || DataDirectory.isSameFile($0, directory.path) } ? process : nil
    }

    /// Starts its process.
    ///
    /// - Parameters:
    ///   - isTied: Whether it ends with this process.
    ///   - settings: Further options of `conclave serve`.
    mutating func start(_ invitation: Invitation? = nil, isTied: Bool, settings: [String]) throws {
        var arguments = ["serve", "--data-dir", directory.path] + settings
        for listener in Listener.allCases { arguments += ["--" + listener.rawValue, try address(listener)] }
        if let invitation { arguments += ["--join", invitation.peers] }
        // It makes the file when it serves.
        unlink(directory.addressFile)
        let log = open(logFile, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard log >= 0 else { throw CommandFailure(description: "cannot open '\(logFile)': \(String(cString: strerror(errno)))") }
        defer { close(log) }
        logStart = lseek(log, 0, SEEK_END)
        let token = invitation.map { SecretBytes(Variables.joinToken + "=", $0.token, "\0") }
        tie = isTied ? try ProcessTie() : nil
        let process = try ChildProcess.startConclave(
            arguments, variables: Self.variables(isTied: isTied), entry: token, input: tie?.input, output: log, error: log)
        tie?.bind(process)
        child = process
        do {
            try TextFile.write("\(process)\n", to: processFile)
        } catch {
            // Nobody would find it again.
            kill(process, SIGKILL)
            throw error
        }
    }

    /// How a process ended that this process had started.
    enum Ending {
        /// By itself or because somebody asked.
        case stopped
        /// In words.
        case failed(String)
    }

    /// - Returns: Nil while it runs, and when it was told.
    func takeEnding() -> Ending? {
        var status: CInt = 0
        guard let child, waitpid(child, &status, WNOHANG) == child else { return nil }
        // The lowest seven bits are the signal that ended it (wait(2)).
        if status == 0 { return .stopped }
        return .failed(status & 0x7f == 0 ? "with status \(status >> 8 & 0xff)" : "by signal \(status & 0x7f)")
    }

    /// Whether it was ever started.
    var hasRun: Bool { access(logFile, F_OK) == 0 }

    /// Whether it has served clients since its last start.
    var hasServed: Bool { access(directory.addressFile, F_OK) == 0 }

    /// Why it ended before it served.
    var obituary: String {
        let words = lastWords
        guard words.contains("was removed from the cluster") else {
            let reason = words.split(separator: "\n").last.map { ": \($0)" } ?? ""
            return "node \(number) ended as it started\(reason)"
        }
        guard number > 1 else {
            return
                "the cluster has removed node 1, through which the others are found. They run on their own; for a new cluster choose another directory"
        }
        return
            "the cluster has removed node \(number). To put a new one in its place, throw its data away and start again: rm -r \(directory.path.forShell)"
    }

    /// The end of what it has written to its log since its last start.
    private var lastWords: String {
        let log = open(logFile, O_RDONLY | O_CLOEXEC)
        guard log >= 0 else { return "" }
        defer { close(log) }
        var text = [UInt8](repeating: 0, count: 4_096)
        lseek(log, max(logStart, lseek(log, 0, SEEK_END) - text.count), SEEK_SET)
        let count = read(log, &text, text.count)
        return String(decoding: text.prefix(max(0, count)), as: UTF8.self)
    }
}

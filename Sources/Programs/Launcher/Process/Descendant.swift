internal import Crypto
internal import FoundationEssentials
internal import Glibc

/// A process below this one, as /proc shows it. Only a child keeps its ID until this process reaps it, so use a list of
/// descendants immediately.
struct Descendant {
    /// Identifies a process even after its PID has been reused.
    struct ID: Hashable {
        let pid: pid_t
        let startTime: UInt64
    }

    /// Programs that start a command, but cannot be relied on to pass a signal on to it.
    private static let wrapperNames: Set<Substring> = [
        "sh", "ash", "dash", "bash", "ksh", "mksh", "zsh", "fish", "npm",
    ]

    let id: ID
    let parent: pid_t
    let group: pid_t
    /// As ps(1) shows it.
    let state: Substring

    var pid: pid_t { id.pid }
    var isChild: Bool { parent == getpid() }

    /// All processes, also those that are no descendants. Empty if /proc is missing or belongs to another PID namespace.
    static var systemPIDs: [pid_t] {
        guard (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self")) == String(getpid()) else {
            return []
        }
        return ((try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []).compactMap { pid_t($0) }
    }

    /// Returns all descendants, each after its parent.
    ///
    /// - Parameter isExcluded: Selects processes to leave out, along with their own descendants.
    static func all(excluding isExcluded: (Descendant) -> Bool = { _ in false }) -> [Descendant] {
        var byParent = Dictionary(grouping: systemPIDs.compactMap { Descendant($0) }, by: \.parent)
        var descendants: [Descendant] = []
        var parents = [getpid()]
        while let parent = parents.popLast() {
            let children = (byParent.removeValue(forKey: parent) ?? []).filter { !isExcluded($0) }
            descendants += children
            parents += children.map(\.pid)
        }
        return descendants
    }

    /// Gives processes a tenth of a second to act, and up to a second while one of them is busy or waits for a core.
    static func awaitReaction(of pids: [pid_t], until isDone: () -> Bool = { false }) {
        let start = ContinuousClock.now
        while !isDone(), case let elapsed = start.duration(to: .now), elapsed < .seconds(1),
            elapsed < .milliseconds(100) || pids.contains(where: { ["R", "D"].contains(Descendant($0)?.state) })
        { usleep(2_000) }
    }

    /// Stops the process, so that equal signals merge until it gets SIGCONT.
    func pause() {
        if kill(pid, SIGSTOP) == 0 { Self.awaitReaction(of: [pid]) { Descendant(pid)?.state == "T" } }
    }

    var isWrapper: Bool {
        let command = Self.read("cmdline", of: pid).prefix { $0 != "\0" && $0 != " " }
        return command.split(separator: "/").last.map(Self.wrapperNames.contains) ?? false
    }

    /// The targets of its descriptors, such as `socket:[4711]`.
    var openFiles: [String] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(pid)/fd")) ?? []
        return names.compactMap { try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(pid)/fd/\($0)") }
    }

    /// The listening TCP sockets, named as in ``openFiles``, and whether a connection waits to be accepted.
    static var tcpListeners: [(name: String, hasWaitingClient: Bool)] {
        let lines = ["net/tcp", "net/tcp6"].flatMap { read($0, of: getpid()).split(separator: "\n") }
        // The fourth column is the state, the fifth ends with the queue's length, and the tenth is the inode (proc_net(5)).
        let rows = lines.lazy.map { $0.split(separator: " ") }.filter { $0.count > 9 && $0[3] == "0A" }
        return rows.map { (name: "socket:[\($0[9])]", hasWaitingClient: !$0[4].hasSuffix(":00000000")) }
    }

    /// Whether the process has a handler for the signal, or blocks it as users of signalfd(2) do.
    func handles(_ signal: CInt) -> Bool { contains(signal, inMasks: ["SigCgt:", "SigBlk:"]) }

    func ignores(_ signal: CInt) -> Bool { contains(signal, inMasks: ["SigIgn:"]) }

    /// The hard limit on file locks. Nil if /proc does not show it.
    static func fileLockLimit(of pid: pid_t) -> UInt64? {
        let line = read("limits", of: pid).split(separator: "\n").first { $0.hasPrefix("Max file locks") }
        return line?.split(separator: " ").dropFirst(4).first.map { UInt64($0) ?? .max }
    }

    private func contains(_ signal: CInt, inMasks names: [Substring]) -> Bool {
        Self.read("status", of: pid).split(separator: "\n").contains { line in
            let words = line.split(separator: "\t")
            guard words.count == 2, names.contains(words[0]), let mask = UInt64(words[1], radix: 16) else {
                return false
            }
            return mask >> (signal - 1) & 1 == 1
        }
    }

    /// Returns an empty text if the process has exited.
    private static func read(_ file: String, of pid: pid_t) -> String {
        let descriptor = open("/proc/\(pid)/\(file)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return "" }
        defer { close(descriptor) }
        return (try? SecretBytes.readAll(from: descriptor, byteCountMax: 1 << 26))?.unwipedString ?? ""
    }
}

extension Descendant {
    private init?(_ pid: pid_t) {
        // The second field is the process's name in parentheses, and may contain any character (proc_pid_stat(5)).
        let text = Self.read("stat", of: pid).utf8
        guard let nameEnd = text.lastIndex(of: UInt8(ascii: ")")) else { return nil }
        let fields = String(decoding: text[nameEnd...].dropFirst(), as: UTF8.self).split(separator: " ")
        guard fields.count > 19, let parent = pid_t(fields[1]), let group = pid_t(fields[2]),
            let startTime = UInt64(fields[19])
        else { return nil }
        self.init(id: ID(pid: pid, startTime: startTime), parent: parent, group: group, state: fields[0])
    }
}

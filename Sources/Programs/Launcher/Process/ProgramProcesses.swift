internal import CLinux
internal import CommandLine
internal import Glibc
internal import Logging

/// Signals the program's main process and its descendants.
///
/// A signal goes to the main process, to orphans, and to the children of shells and npm. Any other process is trusted
/// with its children, as it would be without a supervisor, and those that outlive it become orphans.
///
/// Processes are found through /proc. A process group would not do: the program shares this process's group so that job
/// control works, and a descendant may leave it.
struct ProgramProcesses {
    /// The signals that ask a process to exit.
    static let stopSignals = [SIGTERM, SIGINT, SIGQUIT]

    /// Nil while the program is not running.
    var mainPID: pid_t?

    private let signalsMainOnly: Bool
    private let logger: Logger
    /// Processes that are left alone: the signal witness, those inherited from a script that exec'd this process, and
    /// those that this process may not signal.
    private var ignored = Set(Descendant.all().map(\.id))
    /// If false, every orphan is the program's.
    private let hasInheritedProcesses: Bool
    /// Nil until it is needed, so that most programs inherit their limits unchanged.
    private(set) var mark: ProgramMark?
    /// The last signal with which each process was asked to exit.
    private var stopRequests: [Descendant.ID: CInt] = [:]

    init(witness: pid_t, signalsMainOnly: Bool, logger: Logger) {
        self.signalsMainOnly = signalsMainOnly
        self.logger = logger
        hasInheritedProcesses = ignored.contains { $0.pid != witness }
        if hasInheritedProcesses { markNewProcesses() }
    }

    mutating func markNewProcesses() { mark = mark ?? ProgramMark()?.apply() }

    private var all: [Descendant] { Descendant.all(excluding: isLeftAlone) }

    private func isLeftAlone(_ process: Descendant) -> Bool {
        if ignored.contains(process.id) { return true }
        let isUnknownOrphan = process.isChild && process.pid != mainPID && stopRequests[process.id] == nil
        return hasInheritedProcesses && isUnknownOrphan && mark?.isMissing(from: process) == true
    }

    func contains(_ pid: pid_t) -> Bool {
        pid == mainPID || stopRequests.keys.contains { $0.pid == pid } || all.contains { $0.pid == pid }
    }

    /// The TCP sockets on which the program listens.
    var listeners: Set<String> { Set(Descendant.tcpListeners.map(\.name)).intersection(all.flatMap(\.openFiles)) }

    /// Whether the program still accepts connections on all of these sockets, so that no client waits for its successor.
    func isServing(_ sockets: Set<String>) -> Bool {
        sockets.isEmpty
            || sockets.isSubset(of: listeners)
                && !Descendant.tcpListeners.contains { $0.hasWaitingClient && sockets.contains($0.name) }
    }

    /// Whether a process that handles SIGTERM is still running, as a worker does until its jobs are done.
    var isStoppingInOrder: Bool {
        all.contains { $0.state != "Z" && !$0.isWrapper && $0.handles(SIGTERM) && !$0.ignores(SIGTERM) }
    }

    mutating func forgetStopRequests() { stopRequests = [:] }

    /// Passes on a signal that this process has received, to the processes that have not received it directly.
    mutating func forward(_ signal: linux_signal, hasReachedGroup: Bool) {
        let number = signal.number
        guard number != SIGCHLD, signal.sender != getpid(), signal.sender != mainPID else { return }
        let isStopRequest = Self.stopSignals.contains(number) || number == SIGHUP && signal.isFromTerminal
        let hasReached = { (group: pid_t) in hasReachedGroup && (group == getpgrp() || signal.isFromSystemd) }
        let processes = all
        for process in processes where isStopRequest && hasReached(process.group) {
            recordStopRequest(number, to: process)
        }
        let mainGroup = mainPID.map(getpgid)
        if processes.isEmpty, let mainPID, mainGroup.map(hasReached) == false { kill(mainPID, number) }
        // Job control and the terminal act on a whole job.
        let isForJob = !signalsMainOnly && (signal.isFromTerminal || [SIGTSTP, SIGCONT].contains(number))
        let targets = (isForJob ? processes : recipients(of: number, among: processes)).filter {
            guard $0.pid != signal.sender, !hasReached($0.group) else { return false }
            if signal.isFromTerminal { return $0.group == mainGroup }
            // A signal like SIGHUP or SIGUSR1 would kill a helper process that does not expect it.
            return $0.pid == mainPID || isStopRequest || isForJob || $0.handles(number)
        }
        send(number, to: targets, isStopRequest: isStopRequest)
    }

    /// Asks the program to exit.
    mutating func requestStop(with signal: CInt) {
        let processes = all
        if processes.isEmpty, let mainPID { kill(mainPID, signal) }
        send(signal, to: recipients(of: signal, among: processes), isStopRequest: true)
    }

    /// Asks the processes that have outlived the program to exit, unless they have been asked before. What such a
    /// process starts afterwards is left to it, since that may be part of its shutdown.
    ///
    /// - Returns: Whether all have exited.
    mutating func stopOrphans(with signal: CInt) -> Bool {
        let unasked = recipients(of: signal, among: Descendant.all { isLeftAlone($0) || stopRequests[$0.id] != nil })
        // A shell starts its background jobs with SIGINT and SIGQUIT ignored.
        for process in unasked where process.ignores(signal) { stop(process, with: SIGTERM) }
        send(signal, to: unasked.filter { stopRequests[$0.id] == nil }, isStopRequest: true)
        return all.isEmpty
    }

    /// - Returns: Whether all processes have exited.
    mutating func killAll() -> Bool {
        let processes = all
        for process in processes where stopRequests[process.id] != SIGKILL && stop(process, with: SIGKILL) {
            logger.warning(
                "killed a process that did not stop in time; if it needs longer, raise --shutdown-grace-seconds",
                metadata: ["pid": "\(process.pid)"])
        }
        if let mainPID, !processes.contains(where: { $0.pid == mainPID }) { kill(mainPID, SIGKILL) }
        return mainPID == nil && all.isEmpty
    }

    /// Returns those of the processes that no parent is trusted to signal.
    private func recipients(of signal: CInt, among processes: [Descendant]) -> [Descendant] {
        if signalsMainOnly { return processes.filter { mainPID == nil ? $0.isChild : $0.pid == mainPID } }
        var parents: Set = [getpid()]
        return processes.filter {
            guard parents.contains($0.parent) else { return false }
            if $0.isWrapper || $0.ignores(signal) { parents.insert($0.pid) }
            return true
        }
    }

    /// - Parameter targets: Parents come first, so that a wrapper does not go on to its next command when its child
    ///   exits.
    private mutating func send(_ signal: CInt, to targets: [Descendant], isStopRequest: Bool) {
        var paused: Set<pid_t> = []
        for process in targets {
            // A wrapper's handler may or may not pass the signal on. A paused child gets it once either way. A shell
            // with job control, whose children have groups of their own, would notice the pause.
            let mayForwardSignal = ![SIGTSTP, SIGCONT].contains(signal) && process.handles(signal) && process.isWrapper
            let children = targets.filter {
                mayForwardSignal && $0.parent == process.pid && $0.group == process.group && $0.state != "T"
                    && $0.handles(signal)
            }
            for child in children where paused.insert(child.pid).inserted { child.pause() }
            if isStopRequest { recordStopRequest(signal, to: process) }
            kill(process.pid, signal)
            if paused.contains(process.pid) { kill(process.pid, SIGCONT) }
            if !children.isEmpty { Descendant.awaitReaction(of: [process.pid]) }
        }
    }

    private mutating func recordStopRequest(_ signal: CInt, to process: Descendant) {
        if !process.ignores(signal) { stopRequests[process.id] = signal }
    }

    /// - Returns: Whether the signal was sent.
    @discardableResult
    private mutating func stop(_ process: Descendant, with signal: CInt) -> Bool {
        stopRequests[process.id] = signal
        if kill(process.pid, signal) == 0 { return true }
        guard errno != ESRCH else { return false }
        let reason = String(cString: strerror(errno))
        logger.error("cannot stop a process", metadata: ["pid": "\(process.pid)", "reason": "\(reason)"])
        ignored.insert(process.id)
        return false
    }
}

extension linux_signal {
    /// systemd signals either a unit's main process or all of its processes, whatever their groups.
    fileprivate var isFromSystemd: Bool {
        EnvironmentVariables.text("INVOCATION_ID") != nil
            && String(sender) == EnvironmentVariables.text("MANAGERPID") ?? "1"
    }

    fileprivate var isFromTerminal: Bool {
        is_from_kernel && [SIGINT, SIGQUIT, SIGTSTP, SIGWINCH, SIGHUP, SIGCONT].contains(number)
    }
}

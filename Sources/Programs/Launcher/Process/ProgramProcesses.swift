internal import CLinux
internal import Glibc
internal import Logging

/// Signals the program's main process and its descendants.
///
/// They are found through /proc. A process group would not do: the program shares this process's group so that job
/// control works, and a descendant may leave it.
struct ProgramProcesses {
    /// The signals that ask a process to exit.
    static let stopSignals = [SIGTERM, SIGINT, SIGQUIT]

    /// Nil while the program is not running.
    var mainPID: pid_t?

    private let signalsMainOnly: Bool
    private let logger: Logger
    /// Processes that are left alone: those inherited from a script that exec'd this process, and those that this
    /// process may not signal.
    private var ignored = Set(Descendant.all().map(\.id))
    /// Nil if no process was inherited, so that every orphan is the program's.
    private let mark: ProgramMark?
    /// The last signal with which each process was asked to exit.
    private var stopRequests: [Descendant.ID: CInt] = [:]

    init(signalsMainOnly: Bool, logger: Logger) {
        self.signalsMainOnly = signalsMainOnly
        self.logger = logger
        mark = ignored.isEmpty ? nil : ProgramMark()
    }

    private var all: [Descendant] { Descendant.all(excluding: isLeftAlone) }

    private func isLeftAlone(_ process: Descendant) -> Bool {
        if ignored.contains(process.id) { return true }
        let isUnknownOrphan = process.isChild && process.pid != mainPID && stopRequests[process.id] == nil
        return isUnknownOrphan && mark?.isMissing(from: process) == true
    }

    func wasAskedToStop(_ pid: pid_t) -> Bool { stopRequests.keys.contains { $0.pid == pid } }

    mutating func forgetStopRequests() { stopRequests = [:] }

    /// Passes on a signal that this process has received, to the processes that have not received it directly.
    mutating func forward(_ signal: linux_signal) {
        let number = signal.number
        guard number != SIGCHLD, signal.sender != getpid(), signal.sender != mainPID else { return }
        guard signal.isFromTerminal else {
            let isForAll = (Self.stopSignals + [SIGTSTP, SIGCONT]).contains(number)
            // A signal like SIGHUP or SIGUSR1 would kill a helper process that does not expect it.
            return send(number, isStopRequest: Self.stopSignals.contains(number)) {
                $0.pid != signal.sender && (isForAll || $0.handles(number))
            }
        }
        let isStopRequest = (Self.stopSignals + [SIGHUP]).contains(number)
        // A terminal signals its whole foreground process group. Only a hangup goes to the session leader alone.
        let hasReachedGroup = getsid(0) != getpid() || ![SIGHUP, SIGCONT].contains(number)
        if hasReachedGroup, isStopRequest {
            for process in all where process.group == getpgrp() { recordStopRequest(number, to: process) }
        }
        guard let group = mainPID.map(getpgid), group != getpgrp() || !hasReachedGroup else { return }
        send(number, isStopRequest: isStopRequest) { $0.group == group }
    }

    /// Asks the program and its descendants to exit.
    mutating func requestStop(with signal: CInt) { send(signal, isStopRequest: true) { _ in true } }

    /// Asks the processes that have outlived the program to exit, unless they have been asked before. What such a
    /// process starts afterwards is left to it, since that may be part of its shutdown.
    ///
    /// - Returns: Whether all have exited.
    mutating func stopOrphans(with signal: CInt) -> Bool {
        let unasked = Descendant.all { isLeftAlone($0) || stopRequests[$0.id] != nil }
        for process in unasked where process.isChild || !signalsMainOnly {
            // A shell starts its background jobs with SIGINT and SIGQUIT ignored.
            stop(process, with: process.ignores(signal) ? SIGTERM : signal)
        }
        return all.isEmpty
    }

    /// - Returns: Whether all processes have exited.
    mutating func killAll() -> Bool {
        let processes = all
        for process in processes where stopRequests[process.id] != SIGKILL && stop(process, with: SIGKILL) {
            logger.warning("killed a process that did not stop in time", metadata: ["pid": "\(process.pid)"])
        }
        if let mainPID, !processes.contains(where: { $0.pid == mainPID }) { kill(mainPID, SIGKILL) }
        return mainPID == nil && all.isEmpty
    }

    /// Signals the main process, then the selected descendants. Parents come first, so that a wrapper does not go on to
    /// its next command when its child exits.
    private mutating func send(_ signal: CInt, isStopRequest: Bool, to isSelected: (Descendant) -> Bool) {
        // List the processes first, to spare those that the program starts in response to the signal.
        let targets = all.filter { $0.pid == mainPID || (!signalsMainOnly || mainPID == nil) && isSelected($0) }
        if isStopRequest { for process in targets { recordStopRequest(signal, to: process) } }
        if let mainPID { kill(mainPID, signal) }
        for process in targets where process.pid != mainPID { kill(process.pid, signal) }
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
    fileprivate var isFromTerminal: Bool {
        is_from_kernel && [SIGINT, SIGQUIT, SIGTSTP, SIGWINCH, SIGHUP, SIGCONT].contains(number)
    }
}

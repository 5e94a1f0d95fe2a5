internal import CLinux
internal import Glibc
internal import Logging
internal import Processes

/// The state machine of a ``Supervisor``: tracks the program and decides what to do next.
struct SupervisorState {
    /// The minimum time before a restart. It lets a program install its signal handlers, and merges a burst of changes
    /// into one restart.
    private static let runTimeMin = Duration.seconds(1)

    /// A restart that is waiting for the old processes to exit.
    private struct Restart {
        let deadline: ContinuousClock.Instant
        var lastSignals: [pid_t: CInt] = [:]
        /// How the old program exited.
        var termination: ProcessExit?
    }

    private let program: UserProgram
    private let settings: Supervisor.Settings
    private let logger: Logger
    /// Children that a restart leaves alone: those inherited from a script that exec'd this process, and those that
    /// this process may not signal.
    private var ignoredChildren = Children.processIDs

    private var programPID: pid_t?
    private var currentVariables: SecretVariables?
    private var restart: Restart?
    private var earliestRestart = ContinuousClock.now
    /// Whether termination was requested, so that no restart may bring the program back.
    private var isTerminating = false
    /// Whether a signal has stopped the program, as job control does.
    private var isStopped = false
    /// Whether this process has received SIGTSTP and has yet to stop itself.
    private var isSuspending = false
    /// When ``advance(to:)`` must run next, even if no signal arrives.
    private(set) var nextDeadline: ContinuousClock.Instant?

    init(_ program: UserProgram, settings: Supervisor.Settings, logger: Logger) {
        self.program = program
        self.settings = settings
        self.logger = logger
    }

    mutating func receive(_ signal: linux_signal) {
        let number = signal.number
        if let programPID, signal.shouldForward(to: programPID) { kill(programPID, number) }
        if number == SIGTSTP || number == SIGCONT { isSuspending = number == SIGTSTP }
        guard [SIGTERM, SIGINT, SIGQUIT, SIGHUP].contains(number), !linux_was_ignored(number) else { return }
        if currentVariables == nil { Self.terminate(as: .signalled(number)) }
        // Many programs reload on SIGHUP. A program that signals its group during a restart, as `trap 'kill 0'` does,
        // is not asking this process to exit.
        guard number != SIGHUP || signal.is_from_kernel, restart?.lastSignals[signal.sender] == nil else { return }
        // Interactive programs survive Ctrl-C, so only delay restarts for the grace period, which shows whether this
        // program exits.
        if number == SIGTERM || restart != nil {
            isTerminating = true
        } else {
            earliestRestart = .now + settings.gracePeriod
        }
    }

    mutating func handleChange(_ change: Children.Change, of child: pid_t) {
        switch change {
        case .stopped: if child == programPID { isStopped = true }
        case .continued: if child == programPID { isStopped = false }
        case .ended(let termination):
            ignoredChildren.remove(child)
            restart?.lastSignals[child] = nil
            guard child == programPID else { return }
            guard restart != nil else { Self.terminate(as: termination) }
            programPID = nil
            isStopped = false
            restart?.termination = termination
        }
    }

    mutating func advance(to desiredVariables: SecretVariables?) {
        nextDeadline = nil
        // The shell takes the terminal back when this process stops, so stop only after the program has stopped.
        if isSuspending, isStopped || programPID == nil {
            isSuspending = false
            linux_raise_default(SIGTSTP)
        }
        guard let desiredVariables else { return }
        guard let currentVariables else { return start(with: desiredVariables) }
        if restart == nil, !isTerminating,
            case let changedNames = currentVariables.names(differingIn: desiredVariables), !changedNames.isEmpty
        {
            guard earliestRestart <= .now else {
                nextDeadline = earliestRestart
                return
            }
            logger.notice(
                "secrets changed; restarting the program",
                metadata: ["variables": "\(changedNames.joined(separator: ", "))"]
            )
            restart = Restart(deadline: .now + settings.gracePeriod)
        }
        guard stopOldProcesses(), let termination = restart?.termination else { return }
        if isTerminating { Self.terminate(as: termination) }
        start(with: desiredVariables)
    }

    /// Stops the program, then its leftover children: a server started by a wrapper would otherwise keep its port and
    /// its old secrets.
    ///
    /// - Returns: Whether all have exited.
    private mutating func stopOldProcesses() -> Bool {
        guard let deadline = restart?.deadline else { return true }
        let signal = deadline <= .now ? SIGKILL : settings.stopSignal
        var haveAllExited = true
        for child in programPID.map({ [$0] }) ?? Children.processIDs.subtracting(ignoredChildren) {
            if restart?.lastSignals.updateValue(signal, forKey: child) != signal {
                guard kill(child, signal) == 0 else {
                    let reason = String(cString: strerror(errno))
                    logger.error(
                        "cannot stop a process for the restart", metadata: ["pid": "\(child)", "reason": "\(reason)"])
                    ignoredChildren.insert(child)
                    continue
                }
                if signal == SIGKILL {
                    logger.warning("killed a process that did not stop in time", metadata: ["pid": "\(child)"])
                }
            }
            haveAllExited = false
        }
        if signal != SIGKILL { nextDeadline = deadline }
        return haveAllExited
    }

    private mutating func start(with desiredVariables: SecretVariables) {
        do throws(UserProgram.Failure) { programPID = try program.start(with: desiredVariables) } catch {
            logger.error("\(error)")
            Self.terminate(as: .exited(error.status))
        }
        currentVariables = desiredVariables
        restart = nil
        nextDeadline = nil
        earliestRestart = .now + Self.runTimeMin
    }

    /// Exits the way the program did. Skips libraries' exit handlers, since other threads still use those libraries.
    private static func terminate(as termination: ProcessExit) -> Never {
        switch termination {
        case .exited(let status): _exit(status)
        case .signalled(let signal):
            linux_raise_default(signal)
            // Process 1 cannot be killed by its own signal, so it reports the signal as a shell would.
            _exit(128 + signal)
        }
    }
}

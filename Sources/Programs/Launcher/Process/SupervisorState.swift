internal import CLinux
internal import Glibc
internal import Logging
internal import Processes

/// The state machine of a ``Supervisor``: tracks the program and decides what to do next.
struct SupervisorState {
    /// The minimum time before a restart, which lets a program install its signal handlers.
    private static let runTimeMin = Duration.seconds(1)

    /// The wait for the program's processes to exit, before a restart or before this process exits.
    private struct Shutdown {
        let signal: CInt
        /// The program's sockets at the start. It may finish its jobs only while it serves their clients.
        let listeners: Set<String>
        let start = ContinuousClock.now
        /// The grace period counts from the last time that the program was seen to wait for a job.
        var graceStart = ContinuousClock.now
        var isExtended = false
        /// Whether `signal` has been sent for a restart, and stands in for the next such signal from outside.
        var isSignalAhead = false
        /// How the main process exited.
        var termination: ProcessExit?
    }

    private let program: UserProgram
    private let settings: Supervisor.Settings
    private let logger: Logger

    private var signals: SignalQueue
    private var processes: ProgramProcesses
    private var notifications = NotificationRelay()
    private var currentVariables: SecretVariables?
    private var shutdown: Shutdown?
    /// Nil without `--mask`.
    private var output: MaskedOutput?
    /// How this process will exit, once the program's output is written.
    private var pendingExit: ProcessExit?
    /// When to stop waiting for the output's reader. Nil unless a signal has asked this process to exit.
    private var outputDeadline: ContinuousClock.Instant?
    private var wasAskedToExit = false
    /// The end of the period in which the program may still exit because of SIGINT, SIGQUIT or a hangup.
    private var interruptDeadline: ContinuousClock.Instant?
    private var earliestRestart = ContinuousClock.now
    /// Whether termination was requested, so that no restart may bring the program back.
    private var isTerminating = false
    /// Whether a signal has stopped the program, as job control does.
    private var isStopped = false
    /// Whether this process has received SIGTSTP and has yet to stop itself.
    private var isSuspending = false
    /// When ``advance(to:)`` must run next, even if no signal arrives.
    private var nextDeadline: ContinuousClock.Instant?

    init(_ program: UserProgram, signals: SignalQueue, settings: Supervisor.Settings, logger: Logger) {
        self.program = program
        self.settings = settings
        self.logger = logger
        self.signals = signals
        processes = ProgramProcesses(
            witness: signals.witness, signalsMainOnly: settings.signalsMainOnly, logger: logger)
        output = settings.masksOutput ? MaskedOutput(logger: logger) : nil
    }

    /// Waits until something happens, and takes note of it.
    mutating func handleNextEvents() {
        let isRestarting = shutdown != nil && !isTerminating
        let deadlines = [
            nextDeadline, notifications?.feedWatchdog(isRestarting: isRestarting), signals.hasPending() ? .now : nil,
        ]
        signals.caught.wait(until: deadlines.compactMap(\.self).min(), orInputOn: notifications?.socket)
        // Relay before reaping, while a sender that has exited can still be recognized. A flood must not block signals.
        for _ in 0..<32 {
            guard notifications?.relayNext(from: processes, isRestarting: isRestarting) == true else { break }
        }
        // Each signal may wait for the witness, so a steady stream of them must not prevent reaping.
        for _ in 0..<8 {
            guard let (signal, hasReachedGroup) = signals.next() else { break }
            receive(signal, hasReachedGroup: hasReachedGroup)
        }
        while let (process, change) = Children.nextChange() { handleChange(change, of: process) }
    }

    private mutating func receive(_ signal: linux_signal, hasReachedGroup: Bool) {
        let number = signal.number
        // A program that signals its group during a shutdown, as `trap 'kill 0'` does, is not asking this process to
        // exit.
        if shutdown != nil, number != SIGCHLD, processes.contains(signal.sender) { return }
        // Many programs take a second signal as the order to drop their jobs.
        if shutdown?.isSignalAhead == true, number == shutdown?.signal, ProgramProcesses.stopSignals.contains(number) {
            shutdown?.isSignalAhead = false
        } else {
            processes.forward(signal, hasReachedGroup: hasReachedGroup)
        }
        if number == SIGTSTP || number == SIGCONT { isSuspending = number == SIGTSTP }
        guard [SIGTERM, SIGINT, SIGQUIT, SIGHUP].contains(number), !linux_was_ignored(number) else { return }
        if currentVariables == nil { terminate(as: .signalled(number)) }
        // Many programs reload on SIGHUP.
        guard number != SIGHUP || signal.is_from_kernel else { return }
        wasAskedToExit = true
        // Interactive programs survive Ctrl-C, so only delay restarts for the grace period, which shows whether this
        // program exits.
        if number == SIGTERM || shutdown != nil {
            isTerminating = true
        } else {
            earliestRestart = .now + settings.gracePeriod
            interruptDeadline = earliestRestart
        }
    }

    private mutating func handleChange(_ change: Children.Change, of child: pid_t) {
        guard child == processes.mainPID else { return }
        switch change {
        case .stopped: isStopped = true
        case .continued: isStopped = false
        case .ended(let termination):
            processes.mainPID = nil
            isStopped = false
            if shutdown == nil {
                if !isTerminating, let successor = notifications?.successor.take(), processes.contains(successor) {
                    processes.mainPID = successor
                    return
                }
                // A program that exits by itself may leave a daemon running, except that the exit of process 1 would
                // kill the daemon without notice.
                if case .exited = termination, !isTerminating, interruptDeadline == nil, getpid() != 1 {
                    return exitAfterOutput(as: termination)
                }
                isTerminating = true
                shutdown = Shutdown(signal: SIGTERM, listeners: processes.listeners)
            }
            shutdown?.termination = termination
        }
    }

    mutating func advance(to desiredVariables: SecretVariables?) {
        if let interruptDeadline, interruptDeadline <= .now, !isTerminating {
            self.interruptDeadline = nil
            processes.forgetStopRequests()
        }
        nextDeadline = isTerminating ? nil : interruptDeadline
        // The shell takes the terminal back when this process stops, so stop only after the program has stopped.
        // A pending signal may be SIGCONT.
        if isSuspending, isStopped || processes.mainPID == nil, !signals.hasPending() {
            isSuspending = false
            linux_raise_default(SIGTSTP)
        }
        if let pendingExit { return exitAfterOutput(as: pendingExit) }
        guard let desiredVariables else { return }
        guard let currentVariables else { return start(with: desiredVariables) }
        let changedNames = currentVariables.names(differingIn: desiredVariables)
        // The same values may now come from other versions.
        if changedNames.isEmpty { self.currentVariables = desiredVariables }
        settings.onUse(changedNames.isEmpty ? desiredVariables : currentVariables, desiredVariables)
        if shutdown == nil, !isTerminating, !changedNames.isEmpty {
            guard earliestRestart <= .now else {
                nextDeadline = earliestRestart
                return
            }
            logger.notice(
                "secrets changed; restarting the program",
                metadata: ["variables": "\(changedNames.joined(separator: ", "))"]
            )
            shutdown = Shutdown(signal: settings.stopSignal, listeners: processes.listeners, isSignalAhead: true)
            processes.requestStop(with: settings.stopSignal)
        }
        guard let termination = continueShutdown() else { return }
        if isTerminating { return exitAfterOutput(as: termination) }
        if output?.drain() ?? true { start(with: desiredVariables) }
    }

    /// Exits unless masked output is still being written, in which case ``advance(to:)`` tries again.
    private mutating func exitAfterOutput(as termination: ProcessExit) {
        pendingExit = termination
        if wasAskedToExit, outputDeadline == nil { outputDeadline = .now + settings.gracePeriod }
        nextDeadline = outputDeadline
        let isDrained = output?.drain() ?? true
        guard isDrained || outputDeadline.map({ $0 <= .now }) == true else { return }
        if case .exited(0) = termination, !isDrained || output?.hasLostOutput == true {
            terminate(as: .exited(RunCommand.failureStatus))
        }
        terminate(as: termination)
    }

    /// Waits for all of the program's processes: a server started by a wrapper would otherwise keep its port and its
    /// secrets.
    ///
    /// - Returns: How the main process exited, once all have exited.
    private mutating func continueShutdown() -> ProcessExit? {
        guard var shutdown else { return nil }
        if processes.isStoppingInOrder, processes.isServing(shutdown.listeners) { shutdown.graceStart = .now }
        let deadline = min(shutdown.graceStart + settings.gracePeriod, shutdown.start + settings.workerGracePeriod)
        guard deadline > .now else { return processes.killAll() ? shutdown.termination : nil }
        if !shutdown.isExtended, shutdown.start + settings.gracePeriod + .seconds(1) < .now {
            shutdown.isExtended = true
            logger.notice("waiting for the program to finish its jobs")
        }
        self.shutdown = shutdown
        nextDeadline = min(deadline, .now + .seconds(1))
        return processes.mainPID == nil && processes.stopOrphans(with: shutdown.signal) ? shutdown.termination : nil
    }

    private mutating func start(with desiredVariables: SecretVariables) {
        settings.onUse(desiredVariables, desiredVariables)
        if !desiredVariables.logins.versions.isEmpty { processes.markNewProcesses() }
        do {
            let pipes = try output?.open(masking: desiredVariables) ?? [:]
            processes.mainPID = try program.start(
                with: desiredVariables, pipes: pipes, notifySocket: notifications?.name)
        } catch {
            logger.error("\(error)")
            terminate(as: .exited((error as? UserProgram.Failure)?.status ?? RunCommand.failureStatus))
        }
        processes.forgetStopRequests()
        signals.forgetWitnessedSignals()
        notifications?.successor = nil
        currentVariables = desiredVariables
        shutdown = nil
        nextDeadline = nil
        earliestRestart = .now + Self.runTimeMin
    }

    /// Exits the way the program did. Skips libraries' exit handlers, since other threads still use those libraries.
    private func terminate(as termination: ProcessExit) -> Never {
        if let currentVariables, let mark = processes.mark, mark.findProcess() != nil {
            settings.onDaemon(currentVariables, mark)
        }
        settings.onExit()
        signals.stopWitness()
        notifications?.removeSocketFile()
        switch termination {
        case .exited(let status): _exit(status)
        case .signalled(let signal):
            linux_raise_default(signal)
            // Process 1 cannot be killed by its own signal, so it reports the signal as a shell would.
            _exit(128 + signal)
        }
    }
}

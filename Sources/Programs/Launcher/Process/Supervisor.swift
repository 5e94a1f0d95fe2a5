internal import CLinux
internal import CommandLine
internal import Logging
internal import Synchronization
internal import Threads

/// Runs as the program's parent: forwards signals, reaps orphans, restarts the program with new variables, and exits
/// the way the program does.
///
/// The program is in this process's group, so the terminal and the shell's job control treat both as one job.
final class Supervisor: Sendable {
    struct Settings: Sendable {
        /// The signal that asks the program to stop for a restart.
        var stopSignal: CInt
        /// How long the program's processes have before they get SIGKILL.
        var gracePeriod: Duration
        /// How long they have instead while a worker finishes its jobs.
        var workerGracePeriod: Duration
        /// Whether descendants are signalled only after their parents have exited.
        var signalsMainOnly: Bool
        var masksOutput: Bool
        /// Receives the variables that any process of the program may still have, and those of its next start.
        var onUse: @Sendable (_ running: SecretVariables, _ next: SecretVariables) -> Void = { _, _ in }
        /// Runs before `onExit` if the program has left marked processes running, and receives their variables.
        var onDaemon: @Sendable (SecretVariables, ProgramMark) -> Void = { _, _ in }
        /// Runs just before this process exits.
        var onExit: @Sendable () -> Void = {}
    }

    private let desiredVariables = Mutex<SecretVariables?>(nil)

    /// Takes over signal handling. The program starts at the first call of ``setVariables(_:)``.
    init(_ program: UserProgram, signals: CaughtSignals, settings: Settings, logger: Logger) {
        linux_adopt_orphans()
        // Use one thread for the whole lifetime, since the program is killed when the thread that started it exits.
        _ = WorkerThread("supervisor") { [self] in
            var state = SupervisorState(program, signals: SignalQueue(signals), settings: settings, logger: logger)
            while true {
                state.handleNextEvents()
                state.advance(to: desiredVariables.withLock { $0 })
            }
        }
    }

    /// Starts the program, or restarts it if the variables have changed.
    func setVariables(_ variables: SecretVariables) {
        desiredVariables.withLock { $0 = variables }
        CaughtSignals.wake()
    }
}

internal import CLinux
internal import Glibc

/// Finds out whether a signal was sent to this process alone, or to the program too.
///
/// A signal does not tell whether it went to a process group, or to every process of a systemd unit. So an idle child,
/// the witness, reports the signals that it gets.
struct SignalQueue {
    private typealias Arrival = (signal: linux_signal, time: ContinuousClock.Instant)

    let caught: CaughtSignals
    /// Negative if it could not start. Every signal is then forwarded.
    let witness = linux_start_witness(
        (0..<Int(CommandLine.argc)).compactMap { CommandLine.unsafeArgv[$0] }.reduce(0) { $0 + strlen($1) + 1 })
    private var pending: [linux_signal] = []
    private var witnessed: [Arrival] = []

    init(_ caught: CaughtSignals) { self.caught = caught }

    mutating func hasPending() -> Bool {
        collect()
        return !pending.isEmpty
    }

    /// Returns the next signal, and whether it has also reached the rest of this process's group.
    mutating func next() -> (signal: linux_signal, hasReachedGroup: Bool)? {
        witnessed.removeAll { $0.time + .seconds(1) < .now }
        guard hasPending() else { return nil }
        let signal = pending.removeFirst()
        guard signal.number != SIGCHLD, signal.sender != getpid() else { return (signal, false) }
        let isSame = { (other: linux_signal) in other.number == signal.number && other.sender == signal.sender }
        // systemd signals a unit's main process first.
        Descendant.awaitReaction(of: [signal.sender, witness]) {
            collect()
            return witnessed.contains { isSame($0.signal) }
        }
        // Equal signals merge while they are pending, as they do in the kernel.
        if signal.number < 32 { pending.removeAll(where: isSame) }
        let index = witnessed.firstIndex { isSame($0.signal) }
        if let index { witnessed.remove(at: index) }
        return (signal, index != nil)
    }

    /// Call it after a start, since earlier signals have not reached the new program.
    mutating func forgetWitnessedSignals() {
        collect()
        witnessed = []
    }

    func stopWitness() {
        guard witness > 0, waitpid(witness, nil, WNOHANG) == 0 else { return }
        kill(witness, SIGKILL)
        waitpid(witness, nil, 0)
    }

    private mutating func collect() {
        while let signal = caught.next() {
            if signal.is_witnessed { witnessed.append((signal, .now)) } else { pending.append(signal) }
        }
    }
}

internal import CLinux
internal import CommandLine
internal import Glibc
internal import Processes

/// Receives this process's signals, along with their senders. There is one instance per process.
struct CaughtSignals: Sendable {
    private let pipe: OwnedDescriptor

    init() throws(CommandFailure) { pipe = try OwnedDescriptor(linux_catch_signals(), "make a pipe") }

    /// Interrupts ``wait(until:orInputOn:)``. Callable from any thread.
    static func wake() { kill(getpid(), SIGCHLD) }

    /// Waits for a signal, for the deadline, or until the socket is readable.
    func wait(until deadline: ContinuousClock.Instant?, orInputOn socket: OwnedDescriptor?) {
        // Unblock all signals: other threads may block them, and this thread inherited its mask from one of those.
        var emptySet = sigset_t()
        sigemptyset(&emptySet)
        pthread_sigmask(SIG_SETMASK, &emptySet, nil)
        var requests = [pipe, socket].map { pollfd(fd: $0?.rawValue ?? -1, events: Int16(POLLIN), revents: 0) }
        poll(&requests, 2, deadline.map { CInt(clamping: Int(max(.zero, $0 - .now) / .milliseconds(1)) + 1) } ?? -1)
    }

    /// Returns the next signal, if any, without blocking.
    func next() -> linux_signal? {
        var signal = linux_signal()
        return read(pipe.rawValue, &signal, MemoryLayout<linux_signal>.stride) > 0 ? signal : nil
    }
}

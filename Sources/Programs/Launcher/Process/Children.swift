internal import Glibc
internal import Processes

/// Reaps the children of this process.
enum Children {
    enum Change {
        case ended(ProcessExit)
        case stopped
        case continued
    }

    /// Returns the next state change of a child, without blocking. A child that has exited is reaped.
    static func nextChange() -> (process: pid_t, change: Change)? {
        var status: CInt = 0
        let process = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)
        guard process > 0 else { return nil }
        // The lowest seven bits are all set unless the child has ended (wait(2)).
        guard status & 0x7f == 0x7f else { return (process, .ended(ProcessExit(waitStatus: status))) }
        return (process, status == 0xffff ? .continued : .stopped)
    }
}

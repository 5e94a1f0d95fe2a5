internal import FoundationEssentials
internal import Glibc
internal import Processes

/// The children of this process. Their IDs are not reused until this process reaps them, so a signal cannot reach an
/// unrelated process.
enum Children {
    enum Change {
        case ended(ProcessExit)
        case stopped
        case continued
    }

    /// The IDs of all children; empty if /proc is not mounted.
    static var processIDs: Set<pid_t> {
        let processes = ((try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []).compactMap { pid_t($0) }
        var information = siginfo_t()
        return Set(processes.filter { waitid(P_PID, id_t($0), &information, WEXITED | WNOHANG | WNOWAIT) == 0 })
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

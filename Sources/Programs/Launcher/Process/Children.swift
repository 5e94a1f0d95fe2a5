internal import FoundationEssentials
internal import Glibc

/// The children of this process. Their IDs are not reused until this process reaps them, so a signal cannot reach an
/// unrelated process.
enum Children {
    enum Termination {
        case exited(CInt)
        case killed(by: CInt)
    }

    enum Change {
        case ended(Termination)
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
        // Decode the status as described in wait(2).
        return switch status & 0x7f {
        case 0: (process, .ended(.exited(status >> 8 & 0xff)))
        case 0x7f: (process, status == 0xffff ? .continued : .stopped)
        case let signal: (process, .ended(.killed(by: signal)))
        }
    }
}

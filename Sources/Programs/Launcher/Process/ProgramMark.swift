internal import CLinux
internal import Glibc

/// Identifies the program's processes after their parents have exited: its orphans among those of inherited processes,
/// and a daemon that it has left running.
///
/// The mark is a lower, random hard limit on file locks, which Linux does not enforce (getrlimit(2)). Unlike a variable
/// or an open file, a limit survives `env -i`, a new process title and a daemon's start-up, and /proc shows it for the
/// processes of every user.
struct ProgramMark: Codable, Sendable {
    private static let resource = __rlimit_resource_t(__RLIMIT_LOCKS.rawValue)
    /// A process may fork and exit between the listing of /proc and its own turn, and a daemon does so twice.
    private static let scanCount = 4

    private let limit: UInt64

    /// Chooses a mark, which no process has yet. Fails if the limit cannot be lowered.
    init?() {
        var limits = rlimit()
        guard getrlimit(Self.resource, &limits) == 0, limits.rlim_max > 0 else { return nil }
        let top = min(UInt64(limits.rlim_max), UInt64(Int32.max))
        limit = .random(in: top / 2..<top)
    }

    /// Marks this process, and so all that it starts from now on.
    ///
    /// - Returns: Nil if the system refuses.
    @discardableResult
    func apply() -> ProgramMark? {
        var limits = rlimit()
        guard getrlimit(Self.resource, &limits) == 0 else { return nil }
        limits = rlimit(rlim_cur: min(limits.rlim_cur, rlim_t(limit)), rlim_max: rlim_t(limit))
        return setrlimit(Self.resource, &limits) == 0 ? self : nil
    }

    func isMissing(from process: Descendant) -> Bool {
        Descendant.fileLockLimit(of: process.pid).map { $0 > limit } ?? false
    }

    /// Returns another running process that has exactly this mark.
    func findProcess() -> pid_t? {
        var seen: Set = [getpid()]
        for _ in 0..<Self.scanCount {
            for pid in Descendant.systemPIDs where seen.insert(pid).inserted {
                if Descendant.fileLockLimit(of: pid) == limit, !linux_has_ended(pid, 0) { return pid }
            }
        }
        return nil
    }
}

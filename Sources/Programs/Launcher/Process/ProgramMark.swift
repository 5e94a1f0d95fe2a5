internal import Glibc

/// Tells the program's orphans from those of inherited processes, since this process adopts both.
///
/// The mark is a lower hard limit on file locks, which Linux does not enforce (getrlimit(2)). Unlike a variable, a
/// limit survives `env -i` and a new process title, and /proc shows it for the processes of every user.
struct ProgramMark {
    private let limit: UInt64

    /// Marks this process, and so all that it starts from now on. Fails if the limit cannot be lowered.
    init?() {
        let resource = __rlimit_resource_t(__RLIMIT_LOCKS.rawValue)
        var limits = rlimit()
        guard getrlimit(resource, &limits) == 0, limits.rlim_max > 0 else { return nil }
        limits.rlim_max = min(limits.rlim_max, rlim_t(Int32.max)) - 1
        limits.rlim_cur = min(limits.rlim_cur, limits.rlim_max)
        guard setrlimit(resource, &limits) == 0 else { return nil }
        limit = UInt64(limits.rlim_max)
    }

    func isMissing(from process: Descendant) -> Bool { process.fileLockLimit.map { $0 > limit } ?? false }
}

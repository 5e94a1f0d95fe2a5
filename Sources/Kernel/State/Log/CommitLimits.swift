/// When ``ApplyLoop`` commits a transaction that no reader waits for.
///
/// A commit writes each changed page whole, which is most of what a write puts on the disk. The entries of one
/// transaction share those pages. But the pages stay in memory until the commit, and the node answers no write during
/// it, so the size of a transaction decides how long the slowest writes take.
struct CommitLimits {
    static let entryCountMax = 1_536
    static let entryByteCountMax = 6 << 20
    /// The limit on the estimate of the changed pages. In a large database, where entries share few pages, it ends the
    /// transaction after about 1,000 writes.
    static let rewrittenByteCountMax = 18 << 20
    /// The maximum age of a transaction that has only ``CommandEffects/CommitMode/deferred`` commands.
    static let deferredAgeMax = Duration.seconds(10)
    /// The maximum age of any other transaction. Findings and metrics do not request a commit, so they lag by up to
    /// this much. At a usual rate, a second is too short for writes to share many pages.
    static let ageMax = Duration.seconds(4)
    /// The estimate visits every changed table, so it is made only once in so many entries.
    private static let entriesPerEstimate = 128

    /// How much of each maximum size this transaction may use. It is random, since all nodes apply the same entries and
    /// would otherwise stall at the same moment.
    var percent = Int.random(in: 60...100)

    func isFull(entryCount: Int, entryByteCount: Int, rewrittenByteCount: () -> Int) -> Bool {
        entryCount >= share(of: Self.entryCountMax) || entryByteCount >= share(of: Self.entryByteCountMax)
            || entryCount.isMultiple(of: Self.entriesPerEstimate)
                && rewrittenByteCount() >= share(of: Self.rewrittenByteCountMax)
    }

    private func share(of maximum: Int) -> Int { maximum * percent / 100 }

    /// How long an idle thread waits for more entries before it commits a ``CommandEffects/CommitMode/batched`` command.
    /// Each uncommitted entry adds a millisecond, since a pause in a stream of writes is more likely a slow sync than
    /// the stream's end.
    static func idleMilliseconds(entryCount: Int) -> Int { min(20 + entryCount, 200) }
}

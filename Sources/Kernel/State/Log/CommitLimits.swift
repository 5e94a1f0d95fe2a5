/// When ``ApplyLoop`` commits a transaction that no reader waits for.
///
/// A commit writes each changed page whole, which is most of what a write puts on the disk. The entries of one
/// transaction share those pages. But the pages stay in memory until the commit, and nothing is answered during it.
enum CommitLimits {
    static let entryCountMax = 8_192
    static let entryByteCountMax = 16 << 20
    /// The limit on the estimate of the changed pages. In a large database, where entries share few pages, it ends the
    /// transaction after about 2,500 writes.
    static let rewrittenByteCountMax = 40 << 20
    /// The maximum age of a transaction that has only ``CommandEffects/CommitMode/deferred`` commands.
    static let deferredAgeMax = Duration.seconds(10)
    /// The estimate visits every changed table, so it is made only once in so many entries.
    private static let entriesPerEstimate = 128

    static func isFull(entryCount: Int, entryByteCount: Int, rewrittenByteCount: () -> Int) -> Bool {
        entryCount >= entryCountMax || entryByteCount >= entryByteCountMax
            || entryCount.isMultiple(of: entriesPerEstimate) && rewrittenByteCount() >= rewrittenByteCountMax
    }

    /// The maximum age of any other transaction: a second, and up to four from 500 entries a second on. Findings and
    /// metrics do not request a commit, so they lag by up to this much.
    static func ageMax(entryCount: Int) -> Duration { .milliseconds(min(max(2 * entryCount, 1_000), 4_000)) }

    /// How long an idle thread waits for more entries before it commits a ``CommandEffects/CommitMode/batched`` command.
    /// Each uncommitted entry adds a millisecond, since a pause in a stream of writes is more likely a slow sync than
    /// the stream's end.
    static func idleMilliseconds(entryCount: Int) -> Int { min(20 + entryCount, 200) }
}

internal import CMalloc
internal import Synchronization

/// Returns freed memory to the kernel.
///
/// glibc has an arena for each thread, and shrinks it only from the top (malloc_trim(3)). Large jobs, such as
/// verifications, run on changing threads, so without trimming every arena would in time keep the peak of such a job.
final class HeapTrimmer: Sendable {
    /// Trimming locks each arena in turn, and the pages must be faulted in again when they are reused.
    private static let intervalSeconds = 15
    /// An arena shrinks once this much is free at its top. With 1 MiB, the buffers of the audit trail's copies are
    /// faulted in anew for each batch, which makes reads a sixth more expensive.
    private static let freeTopByteCountMax: Int32 = 3 << 20
    /// The size from which a block gets a mapping of its own. This is the most that glibc would choose by itself.
    private static let mappedByteCountMin: Int32 = 32 << 20

    private let seconds = Atomic(0)

    /// Limits the free tops of the threads' arenas, which `malloc_trim` skips. By default, glibc lets each top grow to
    /// twice the largest block that was freed. Setting one threshold ends the adjustment of both (mallopt(3)).
    init() {
        mallopt(M_TRIM_THRESHOLD, Self.freeTopByteCountMax)
        mallopt(M_MMAP_THRESHOLD, Self.mappedByteCountMin)
    }

    func everySecond() {
        if seconds.add(1, ordering: .relaxed).newValue.isMultiple(of: Self.intervalSeconds) { malloc_trim(0) }
    }
}

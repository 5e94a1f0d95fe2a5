internal import CMalloc
internal import Synchronization

/// Returns freed memory to the kernel.
///
/// glibc has an arena for each thread, and shrinks it only from the top (malloc_trim(3)). Large jobs, such as
/// verifications, run on changing threads, so without trimming every arena would in time keep the peak of such a job.
final class HeapTrimmer: Sendable {
    /// Trimming locks each arena in turn, and the pages must be faulted in again when they are reused.
    private static let intervalSeconds = 15

    private let seconds = Atomic(0)

    func everySecond() {
        if seconds.add(1, ordering: .relaxed).newValue.isMultiple(of: Self.intervalSeconds) { malloc_trim(0) }
    }
}

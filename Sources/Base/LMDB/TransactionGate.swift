import Glibc
import Synchronization
import Threads

/// Tracks this process's transactions in one environment and pools reset read transactions. Also provides the moment
/// without transactions that LMDB requires for growing the map, but does not enforce.
///
/// One thread at a time holds the gate's writer lock, while it waits for or holds LMDB's own. Only that thread grows
/// the map, between its transactions, so growth has to wait only for readers. New reads block until the growth ends. A
/// read nested in another read on the same thread never blocks, since the growth is waiting for that thread.
final class TransactionGate: Sendable {
    /// A read transaction that was reset: it keeps its reader slot and its memory, but no snapshot.
    ///
    /// Sendable: with `MDB_NOTLS` a read transaction belongs to no thread, and only one holder has it at a time.
    struct PooledReader: @unchecked Sendable {
        let pointer: OpaquePointer
    }

    private struct ThreadReads: Sendable {
        var pooledReaders: [PooledReader] = []
        /// The thread of each active read, with one element per read.
        var threads: [pthread_t] = []
    }

    /// Maximum reset transactions kept per thread: one for a read and one for a nested read. Each holds a reader slot.
    private static let pooledReadersMax = 2

    private let reads = PerThread(ThreadReads())
    /// The thread that holds the writer lock.
    private let writer = Monitor<pthread_t?>(nil)
    /// Ticket counters that make the writer lock fair. Otherwise a writer that commits in a loop would starve
    /// compaction.
    private let issuedTickets = Atomic<UInt64>(0)
    private let servedTickets = Atomic<UInt64>(0)
    /// Set while a growth is waiting for reads or running; no new read may start. Readers check it under the lock of
    /// their ``reads``, which the growth takes after setting it.
    private let isGrowing = Atomic(false)

    // MARK: Reads

    /// Registers a read on this thread, and returns a pooled transaction if one is available.
    func enterRead() -> PooledReader? {
        let attempt = tryEnterRead()
        return attempt.isAdmitted ? attempt.reader : waitAndEnterRead()
    }

    @inline(never)
    private func waitAndEnterRead() -> PooledReader? {
        var reader: PooledReader?
        writer.wait { _ in
            let attempt = tryEnterRead()
            reader = attempt.reader
            return attempt.isAdmitted
        }
        return reader
    }

    private func tryEnterRead() -> (isAdmitted: Bool, reader: PooledReader?) {
        let thread = pthread_self()
        return reads.withLocal { reads in
            if isGrowing.load(ordering: .sequentiallyConsistent), !reads.threads.contains(thread) {
                return (false, nil)
            }
            reads.threads.append(thread)
            return (true, reads.pooledReaders.popLast())
        }
    }

    /// Unregisters a read on this thread.
    /// - Parameter reader: The read's reset transaction, to keep for the next read.
    /// - Returns: The transaction if the pool is full; the caller must then free it.
    func leaveRead(parking reader: PooledReader?) -> PooledReader? {
        let thread = pthread_self()
        let (surplusReader, isGrowthWaiting) = reads.withLocal { reads -> (PooledReader?, Bool) in
            guard let index = reads.threads.lastIndex(of: thread) else {
                preconditionFailure("a read transaction must end on the thread that began it")
            }
            reads.threads.remove(at: index)
            let isGrowthWaiting = isGrowing.load(ordering: .sequentiallyConsistent)
            guard let reader, reads.pooledReaders.count < Self.pooledReadersMax else {
                return (reader, isGrowthWaiting)
            }
            reads.pooledReaders.append(reader)
            return (nil, isGrowthWaiting)
        }
        if isGrowthWaiting { writer.signal() }
        return surplusReader
    }

    /// Whether this thread is inside a read.
    var isReading: Bool {
        let thread = pthread_self()
        return reads.withLocal { $0.threads.contains(thread) }
    }

    /// Removes and returns all pooled transactions, for the caller to free.
    func takePooledReaders() -> [PooledReader] {
        var readers: [PooledReader] = []
        reads.forEach { readers += exchange(&$0.pooledReaders, with: []) }
        return readers
    }

    // MARK: Writer lock

    /// Blocks until this thread holds the writer lock.
    /// - Precondition: This thread is not inside a transaction of the environment, which would deadlock.
    func enterWrite() {
        let thread = pthread_self()
        precondition(!isWriting, "a write transaction inside another one of the same thread never begins")
        precondition(
            !isReading, "a write transaction inside a read transaction of the same thread could wait for it forever")
        let ticket = issuedTickets.wrappingAdd(1, ordering: .relaxed).oldValue
        writer.wait { writer in
            guard writer == nil, servedTickets.load(ordering: .relaxed) == ticket else { return false }
            servedTickets.wrappingAdd(1, ordering: .relaxed)
            writer = thread
            return true
        }
    }

    /// Releases the writer lock.
    func leaveWrite() {
        checkWriter()
        writer.withLock { $0 = nil }
        writer.signal()
    }

    /// Whether this thread holds the writer lock.
    var isWriting: Bool {
        let thread = pthread_self()
        return writer.withLock { $0 == thread }
    }

    /// Traps unless this thread holds the writer lock.
    func checkWriter() { precondition(isWriting, "a write transaction must end on the thread that began it") }

    // MARK: Growth

    /// Runs `body` while this process has no open transaction. The caller must hold the writer lock and be outside any
    /// transaction.
    func withoutTransactions<Result>(_ body: () -> Result) -> Result {
        isGrowing.store(true, ordering: .sequentiallyConsistent)
        writer.wait { _ in isIdle }
        let result = body()
        isGrowing.store(false, ordering: .sequentiallyConsistent)
        writer.signal()
        return result
    }

    /// Like ``withoutTransactions(_:)``, but gives up if a read outlasts the timeout, since all new reads are blocked
    /// meanwhile.
    ///
    /// - Returns: Whether `body` ran.
    func withoutTransactions(waitingMilliseconds milliseconds: Int, _ body: () throws -> Void) rethrows -> Bool {
        isGrowing.store(true, ordering: .sequentiallyConsistent)
        defer {
            isGrowing.store(false, ordering: .sequentiallyConsistent)
            writer.signal()
        }
        let deadline = ContinuousClock.now + .milliseconds(milliseconds)
        while !isIdle {
            guard .now < deadline else { return false }
            usleep(100)
        }
        try body()
        return true
    }

    private var isIdle: Bool {
        var isIdle = true
        reads.forEach { isIdle = isIdle && $0.threads.isEmpty }
        return isIdle
    }
}

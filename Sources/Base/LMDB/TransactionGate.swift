import Glibc
import Synchronization
import Threads

/// Knows which transactions of this process run in an environment, lends parked read transactions, and gives a growth
/// of the map the moment without transactions that LMDB demands but does not check.
///
/// One writer at a time is inside (waiting for LMDB's own writer lock or holding it). Only the writer, between its
/// transactions, grows the map; so a growth never meets a writer, and has to wait for readers only. New reads wait until the
/// growth has ended. A read inside another read of the same thread never waits, since the growth waits for that thread.
final class TransactionGate: Sendable {
    /// A read transaction that was reset: it keeps its reader slot and its memory, but no snapshot.
    ///
    /// Sendable: with `MDB_NOTLS` a read transaction belongs to no thread, and only one holder has it at a time.
    struct ParkedReader: @unchecked Sendable {
        let pointer: OpaquePointer
    }

    private struct Reads: Sendable {
        var parked: [ParkedReader] = []
        /// The threads of the running reads, one element for each read.
        var threads: [pthread_t] = []
    }

    /// How many reset transactions a thread keeps: one for a read, and one for a read inside it. Each holds a reader slot.
    private static let parkedReadersMax = 2

    private let reads = PerThread(Reads())
    /// The thread inside the writer's place.
    private let writer = Monitor<pthread_t?>(nil)
    /// Writers take turns, or one that commits in a loop would keep a compaction out.
    private let tickets = Atomic<UInt64>(0)
    private let servedTickets = Atomic<UInt64>(0)
    /// A growth waits for the reads or is at work: no further one starts. Readers look at it under the lock of their ``reads``, which
    /// the growth takes afterwards.
    private let isGrowing = Atomic(false)

    // MARK: Reads

    /// Counts a read of this thread in, and lends it a parked transaction if there is one.
    func enterRead() -> ParkedReader? {
        let admission = admit()
        return admission.isAdmitted ? admission.reader : waitAndEnterRead()
    }

    @inline(never)
    private func waitAndEnterRead() -> ParkedReader? {
        var reader: ParkedReader?
        writer.wait { _ in
            let admission = admit()
            reader = admission.reader
            return admission.isAdmitted
        }
        return reader
    }

    private func admit() -> (isAdmitted: Bool, reader: ParkedReader?) {
        let thread = pthread_self()
        return reads.withOwn { reads in
            if isGrowing.load(ordering: .sequentiallyConsistent), !reads.threads.contains(thread) { return (false, nil) }
            reads.threads.append(thread)
            return (true, reads.parked.popLast())
        }
    }

    /// Counts a read of this thread out.
    /// - Parameter reader: Its transaction, reset, to be kept for the next read.
    /// - Returns: The transaction when there are enough of them: the caller frees it.
    func leaveRead(parking reader: ParkedReader?) -> ParkedReader? {
        let thread = pthread_self()
        let (surplus, isAwaited) = reads.withOwn { reads -> (ParkedReader?, Bool) in
            guard let place = reads.threads.lastIndex(of: thread) else {
                preconditionFailure("a read transaction must end on the thread that began it")
            }
            reads.threads.remove(at: place)
            let isAwaited = isGrowing.load(ordering: .sequentiallyConsistent)
            guard let reader, reads.parked.count < Self.parkedReadersMax else { return (reader, isAwaited) }
            reads.parked.append(reader)
            return (nil, isAwaited)
        }
        if isAwaited { writer.signal() }
        return surplus
    }

    /// Whether this thread is inside a read.
    var isReading: Bool {
        let thread = pthread_self()
        return reads.withOwn { $0.threads.contains(thread) }
    }

    /// Takes all parked transactions, to free them.
    func takeParked() -> [ParkedReader] {
        var parked: [ParkedReader] = []
        reads.forEach { parked += exchange(&$0.parked, with: []) }
        return parked
    }

    // MARK: The writer's place

    /// Waits for the writer's place and takes it.
    /// - Precondition: This thread is not inside a transaction of the environment: it would wait for itself.
    func enterWrite() {
        let thread = pthread_self()
        precondition(!isWriting, "a write transaction inside another one of the same thread never begins")
        precondition(!isReading, "a write transaction inside a read transaction of the same thread could wait for it forever")
        let ticket = tickets.wrappingAdd(1, ordering: .relaxed).oldValue
        writer.wait { writer in
            guard writer == nil, servedTickets.load(ordering: .relaxed) == ticket else { return false }
            servedTickets.wrappingAdd(1, ordering: .relaxed)
            writer = thread
            return true
        }
    }

    /// Gives the writer's place up.
    func leaveWrite() {
        checkWriter()
        writer.withLock { $0 = nil }
        writer.signal()
    }

    /// Whether this thread is in the writer's place.
    var isWriting: Bool {
        let thread = pthread_self()
        return writer.withLock { $0 == thread }
    }

    /// Traps when this thread is not the one in the writer's place.
    func checkWriter() { precondition(isWriting, "a write transaction must end on the thread that began it") }

    // MARK: Growth

    /// Runs `body` while no transaction of this process runs. Called by the thread in the writer's place, outside of a
    /// transaction.
    func withoutTransactions<Result>(_ body: () -> Result) -> Result {
        isGrowing.store(true, ordering: .sequentiallyConsistent)
        writer.wait { _ in isIdle }
        let result = body()
        isGrowing.store(false, ordering: .sequentiallyConsistent)
        writer.signal()
        return result
    }

    /// Like ``withoutTransactions(_:)``, but gives up when a read lasts longer, since all new reads wait for that one.
    ///
    /// - Returns: Whether `body` has run.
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

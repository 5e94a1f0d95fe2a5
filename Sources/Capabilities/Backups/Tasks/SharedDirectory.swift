internal import CommandLine
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Runs file operations for a network directory on dedicated threads, so that a hung mount blocks nothing else.
enum SharedDirectory {
    /// How long ``runWithTimeout(_:)`` waits before it reports that the directory does not answer.
    private static let timeout = TimeAmount.seconds(10)
    private static let shortOperationThread = makeThread()
    private static let longOperationThread = makeThread()
    private static let changesThread = makeThread()
    private static let listingThread = makeThread()
    /// When the running short operation began.
    private static let shortOperationStart = Mutex<NIODeadline?>(nil)

    private static var timeoutFailure: CommandFailure {
        CommandFailure("the snapshot-directory does not answer; is the machine that has it up?")
    }

    private static func makeThread() -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: 1)
        pool.start()
        return pool
    }

    /// Runs a short operation with a timeout. Fails at once while an earlier one hangs, so that none queue up.
    ///
    /// - Throws: ``CommandFailure`` on timeout, or any error of `body`.
    static func runWithTimeout<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result
    {
        if let start = shortOperationStart.withLock({ $0 }), .now() - start > timeout { throw timeoutFailure }
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = eventLoop.makePromise(of: Result.self)
        let timer = eventLoop.scheduleTask(in: timeout) { promise.fail(timeoutFailure) }
        defer { timer.cancel() }
        return try await run(on: shortOperationThread, promise) {
            shortOperationStart.withLock { $0 = .now() }
            defer { shortOperationStart.withLock { $0 = nil } }
            return try body()
        }
    }

    /// Runs long operations one at a time. If the task is cancelled, this returns early while the operation continues.
    static func runSerially<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result {
        try await run(on: longOperationThread, MultiThreadedEventLoopGroup.singleton.next().makePromise(), body)
    }

    /// Like ``runSerially(_:)``, for the files of changes, which must not wait for a snapshot.
    static func runForChanges<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result
    {
        try await run(on: changesThread, MultiThreadedEventLoopGroup.singleton.next().makePromise(), body)
    }

    /// Like ``runSerially(_:)``, for listings of the files of changes, which must not delay new files.
    static func runListing<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result {
        try await run(on: listingThread, MultiThreadedEventLoopGroup.singleton.next().makePromise(), body)
    }

    private static func run<Result: Sendable>(
        on thread: NIOThreadPool, _ promise: EventLoopPromise<Result>, _ body: @escaping @Sendable () throws -> Result
    ) async throws -> Result {
        // An operation whose caller has given up never starts. It may have waited for hours behind one that hung.
        let pendingBody = Mutex<(@Sendable () throws -> Result)?>(body)
        defer { pendingBody.withLock { $0 = nil } }
        return try await withTaskCancellationHandler {
            thread.submit { _ in
                guard let body = pendingBody.withLock({ $0 }) else { return }
                promise.completeWith(Swift.Result(catching: body))
            }
            return try await promise.futureResult.get()
        } onCancel: {
            promise.fail(CancellationError())
        }
    }
}

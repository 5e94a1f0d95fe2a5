internal import CommandLine
internal import NIOCore
internal import NIOPosix

/// Runs file operations for a network directory on dedicated threads, so that a hung mount blocks nothing else.
enum SharedDirectory {
    /// How long ``runWithTimeout(_:)`` waits before it reports that the directory does not answer.
    private static let timeout = TimeAmount.seconds(10)
    private static let shortOperationThread = makeThread()
    private static let longOperationThread = makeThread()
    private static let changesThread = makeThread()
    private static let listingThread = makeThread()

    private static func makeThread() -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: 1)
        pool.start()
        return pool
    }

    /// Runs a short operation with a timeout.
    ///
    /// - Throws: ``CommandFailure`` on timeout, or any error of `body`.
    static func runWithTimeout<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result
    {
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = eventLoop.makePromise(of: Result.self)
        let timer = eventLoop.scheduleTask(in: timeout) {
            promise.fail(
                CommandFailure("the snapshot-directory does not answer; is the machine that has it up?"))
        }
        defer { timer.cancel() }
        return try await run(on: shortOperationThread, promise, body)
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
        try await withTaskCancellationHandler {
            thread.submit { _ in promise.completeWith(Swift.Result(catching: body)) }
            return try await promise.futureResult.get()
        } onCancel: {
            promise.fail(CancellationError())
        }
    }
}

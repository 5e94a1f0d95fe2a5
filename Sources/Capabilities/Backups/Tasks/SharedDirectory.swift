internal import CommandLine
internal import NIOCore
internal import NIOPosix

/// Calls for a directory of another machine, which may not answer for long: nobody else shall wait for it.
enum SharedDirectory {
    /// Until a directory is said not to answer.
    private static let patience = TimeAmount.seconds(10)
    private static let checks = thread()
    private static let works = thread()

    private static func thread() -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: 1)
        pool.start()
        return pool
    }

    /// A quick look.
    ///
    /// - Throws: ``CommandFailure`` if there is no answer; what `body` throws.
    static func check<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result {
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let end = eventLoop.makePromise(of: Result.self)
        let timer = eventLoop.scheduleTask(in: patience) {
            end.fail(CommandFailure(description: "the snapshot-directory does not answer; is the machine that has it up?"))
        }
        defer { timer.cancel() }
        return try await run(on: checks, end, body)
    }

    /// One work after the other. Returns early when the task is cancelled, and the work goes on.
    static func work<Result: Sendable>(_ body: @escaping @Sendable () throws -> Result) async throws -> Result {
        try await run(on: works, MultiThreadedEventLoopGroup.singleton.next().makePromise(), body)
    }

    private static func run<Result: Sendable>(
        on thread: NIOThreadPool, _ end: EventLoopPromise<Result>, _ body: @escaping @Sendable () throws -> Result
    ) async throws -> Result {
        try await withTaskCancellationHandler {
            thread.submit { _ in end.completeWith(Swift.Result(catching: body)) }
            return try await end.futureResult.get()
        } onCancel: {
            end.fail(CancellationError())
        }
    }
}

public import NIOCore

/// A result that is available either immediately or asynchronously. It is `public` rather than `package` so that its
/// `@inlinable` methods can be specialized in other modules.
public enum Reply<Value: Sendable>: Sendable {
    case now(Value)
    /// Completes on the requester's event loop. Fails with the error that any step threw.
    case later(EventLoopFuture<Value>)
    /// Continues with `resume` on the requester's event loop once the write has its outcome. Further steps are composed
    /// into `resume`, so that a write needs no future. They run only if the reply is awaited, which must happen at most
    /// once.
    case afterWrite(ProposedWrite, resume: @Sendable () throws -> Reply)

    /// Transforms the value, immediately or once it is available.
    @inlinable
    public func map<Next: Sendable, Failure: Error>(
        _ transform: @escaping @Sendable (Value) throws(Failure) -> Next
    ) throws(Failure) -> Reply<Next> {
        switch self {
        case .now(let value): .now(try transform(value))
        case .later(let future): .later(future.flatMapThrowing { try transform($0) })
        case .afterWrite(let write, let resume): .afterWrite(write) { try resume().map(transform) }
        }
    }

    /// Transforms the value with a step that may itself be asynchronous.
    @inlinable
    public func flatMap<Next: Sendable, Failure: Error>(
        _ transform: @escaping @Sendable (Value) throws(Failure) -> Reply<Next>
    ) throws(Failure) -> Reply<Next> {
        switch self {
        case .now(let value):
            return try transform(value)
        case .later(let future):
            let promise = future.eventLoop.makePromise(of: Next.self)
            future.whenComplete { result in
                do { try transform(try result.get()).cascade(to: promise) } catch { promise.fail(error) }
            }
            return .later(promise.futureResult)
        case .afterWrite(let write, let resume):
            return .afterWrite(write) { try resume().flatMap(transform) }
        }
    }

    /// Continues with `fallback` if an asynchronous step fails.
    @inlinable
    public func recover(_ fallback: @escaping @Sendable (any Error) throws -> Reply) -> Reply {
        switch self {
        case .now:
            return self
        case .later(let future):
            let promise = future.eventLoop.makePromise(of: Value.self)
            future.whenComplete { result in
                switch result {
                case .success(let value): promise.succeed(value)
                case .failure(let error): do { try fallback(error).cascade(to: promise) } catch { promise.fail(error) }
                }
            }
            return .later(promise.futureResult)
        case .afterWrite(let write, let resume):
            return .afterWrite(write) {
                do { return try resume().recover(fallback) } catch { return try fallback(error) }
            }
        }
    }

    /// Awaits the reply, and completes `promise` with its result.
    @inlinable
    public func cascade(to promise: EventLoopPromise<Value>) {
        if case .now(let value) = self { return promise.succeed(value) }
        whenComplete { promise.completeWith($0) }
    }

    /// Awaits the reply, and calls `body` with its result: immediately for ``now(_:)``, otherwise on the requester's
    /// event loop.
    @inlinable
    public func whenComplete(_ body: @escaping @Sendable (Result<Value, any Error>) -> Void) {
        switch self {
        case .now(let value): body(.success(value))
        case .later(let future): future.whenComplete(body)
        case .afterWrite(let write, let resume):
            write.whenComplete {
                do { try resume().whenComplete(body) } catch { body(.failure(error)) }
            }
        }
    }

    /// Awaits the reply in a task.
    package var value: Value {
        get async throws {
            try await withCheckedThrowingContinuation { continuation in whenComplete { continuation.resume(with: $0) } }
        }
    }
}

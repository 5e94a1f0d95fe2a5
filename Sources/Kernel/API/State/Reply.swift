public import NIOCore

/// A result that is available either immediately or asynchronously. It is `public` rather than `package` so that its
/// `@inlinable` methods can be specialized in other modules.
public enum Reply<Value: Sendable>: Sendable {
    case now(Value)
    /// Completes on the requester's event loop. Fails with the error that any step threw.
    case later(EventLoopFuture<Value>)

    /// Transforms the value, immediately or once it is available.
    @inlinable
    public func map<Next: Sendable, Failure: Error>(
        _ transform: @escaping @Sendable (Value) throws(Failure) -> Next
    ) throws(Failure) -> Reply<Next> {
        switch self {
        case .now(let value): .now(try transform(value))
        case .later(let future): .later(future.flatMapThrowing { try transform($0) })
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
                do {
                    switch try transform(try result.get()) {
                    case .now(let next): promise.succeed(next)
                    case .later(let next): next.cascade(to: promise)
                    }
                } catch {
                    promise.fail(error)
                }
            }
            return .later(promise.futureResult)
        }
    }

    /// Continues with `fallback` if the future fails.
    @inlinable
    public func recover(_ fallback: @escaping @Sendable (any Error) throws -> Reply) -> Reply {
        guard case .later(let future) = self else { return self }
        return .later(
            future.flatMapError { [eventLoop = future.eventLoop] error in
                do {
                    switch try fallback(error) {
                    case .now(let value): return eventLoop.makeSucceededFuture(value)
                    case .later(let next): return next
                    }
                } catch {
                    return eventLoop.makeFailedFuture(error)
                }
            })
    }
}

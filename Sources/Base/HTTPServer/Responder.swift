package import NIOCore

/// Produces responses for requests. The server handles only the HTTP protocol; all response content, including errors,
/// comes from here.
package protocol Responder: Sendable {
    /// Handles one request.
    ///
    /// Called on `eventLoop`, and must not block it. Called once per request, in the order in which requests arrived;
    /// later responses may become ready in any order.
    ///
    /// - Parameter request: Valid during the call only; its bytes are wiped afterwards.
    func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> PendingResponse

    /// Builds the response for a failure that the server itself detected.
    func response(to failure: HTTPFailure) -> HTTPResponse

    /// Whether a request may have a body larger than ``HTTPLimits/bodyBytesMax``, which becomes an ``Upload``. Called
    /// only for such bodies.
    ///
    /// - Parameter path: The path as received, still percent-encoded.
    func takesUpload(at path: RawSpan) -> Bool

    /// Called when the head of an ``Upload`` has arrived.
    ///
    /// - Returns: A reservation, which gives the body priority for memory and lives as long as the body; nil for none.
    func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)?

    /// While this is false, each server error closes its connection, and overdue calls are ended, so that clients move
    /// to another server. Read for each server error, and twice a second.
    var isHealthy: Bool { get }

    /// Asks a call that has waited too long on an unhealthy server to end by itself.
    ///
    /// - Parameter call: The ``ClientConnection/currentCall`` that was set for the request, if any.
    func interrupt(_ call: (any ResponseOwner)?)

    /// Returns the response that replaces that of an interrupted call which has not ended; nil lets the call go on.
    func response(toOverdue call: (any ResponseOwner)?) -> HTTPResponse?
}

extension Responder {
    package func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? { nil }
    package var isHealthy: Bool { true }
    package func interrupt(_ call: (any ResponseOwner)?) {}
    package func response(toOverdue call: (any ResponseOwner)?) -> HTTPResponse? { nil }
}

/// A response that is available now or later.
package enum PendingResponse: Sendable {
    /// Available immediately, and written before control returns to the event loop.
    case now(HTTPResponse)
    /// Available later, from any event loop. A failure becomes a 500 that does not reveal the reason.
    case later(EventLoopFuture<HTTPResponse>)
    /// Built on the request's event loop when a shared future completes, successfully or not. Avoids allocating a
    /// future per response. `isDone` is the future's value, or false if the future failed.
    case after(EventLoopFuture<Bool>, @Sendable (_ isDone: Bool) -> HTTPResponse)
    /// Like `after`, but the responder resumes when the future completes, and may have to wait again.
    case resumeAfter(EventLoopFuture<Void>, @Sendable (_ failure: (any Error)?) -> PendingResponse)
    /// Like `resumeAfter`, for an event that only this request waits for.
    case resumeAfterEvent(any ResponseEvent, @Sendable () -> PendingResponse)
}

/// An event that one request waits for, such as the outcome of its write. It is cheaper than a future.
package protocol ResponseEvent: AnyObject, Sendable {
    /// The request's event loop.
    var eventLoop: any EventLoop { get }

    /// Runs `completion` on ``eventLoop`` once the event has happened, which may be immediately. Call it only once.
    func whenComplete(_ completion: @escaping @Sendable () -> Void)
}

extension Result<Void, any Error> {
    /// The error, if any, to pass to ``PendingResponse/resumeAfter(_:_:)``.
    package var failure: (any Error)? { if case .failure(let error) = self { error } else { nil } }
}

/// A failure for which the server sends its own response instead of the responder's.
package enum HTTPFailure: Sendable {
    /// The input is not an acceptable request. The connection is closed.
    case refused(HTTPRefusal)
    /// There is no memory to buffer a request, a large one has timed out waiting for its turn, or the client of a
    /// delayed one has left. The connection is closed.
    case overloaded
    /// The connection has sent too many unauthenticated requests in a row. The replaced response has been wiped.
    case throttled(inPlaceOf: HTTPResponse, id: RequestID)
    /// The response's future failed, or the response is not valid to send.
    case internalFailure
}

package import NIOCore

/// What makes answers out of requests. The server speaks HTTP only: all that it says, errors included, is worded here.
package protocol Responder: Sendable {
    /// Answers one request.
    ///
    /// Called on `eventLoop`, and must not block it. Called once per request, in the order in which requests arrived; later answers
    /// may become ready in any order.
    ///
    /// - Parameter request: Valid during the call only; its bytes are wiped afterwards.
    func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> Answer

    /// Words what the server has to say by itself.
    func response(to failure: HTTPFailure) -> HTTPResponse

    /// Whether a request may have a body above ``HTTPLimits/bodyBytesMax``, which becomes an ``Upload``. Asked about such bodies alone.
    ///
    /// - Parameter path: As it was received, percent-encoded.
    func takesUpload(at path: RawSpan) -> Bool

    /// Asked when the head of an ``Upload`` has arrived.
    ///
    /// - Returns: A reservation, which gives the body priority for memory and lives as long as the body; nil for none.
    func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)?
}

extension Responder {
    package func reserveUpload(_ head: borrowing HTTPRequest, bodyByteCount: Int) -> (any Sendable)? { nil }
}

/// An answer, or the promise of one.
package enum Answer: Sendable {
    /// Ready: written before the responder's caller returns to its event loop.
    case now(HTTPResponse)
    /// Ready later, on any event loop. A failure becomes a 500 that says nothing about the reason.
    case later(EventLoopFuture<HTTPResponse>)
    /// Made when something that many answers wait for has ended, well or not, on the request's event loop. So none needs a future of its own.
    case after(EventLoopFuture<Bool>, @Sendable (_ isDone: Bool) -> HTTPResponse)
    /// The same for an event behind which the responder goes on, and may have to wait again.
    case behind(EventLoopFuture<Void>, @Sendable (_ failure: (any Error)?) -> Answer)
}

extension Result<Void, any Error> {
    /// For ``Answer/behind(_:_:)``.
    package var failure: (any Error)? { if case .failure(let error) = self { error } else { nil } }
}

/// Why the server answers in place of its responder.
package enum HTTPFailure: Sendable {
    /// What arrived is no request that the server takes. The connection ends.
    case refused(HTTPRefusal)
    /// There is no memory for a request that has not arrived as a whole. The connection ends.
    case overloaded
    /// The connection has brought too many requests of strangers in a row. The answer that is replaced has been wiped.
    case throttled(inPlaceOf: HTTPResponse, id: RequestID)
    /// The promise of an answer was broken, or the answer cannot be sent as it is.
    case internalFailure
}

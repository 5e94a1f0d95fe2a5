package import Telemetry

/// What a connection and its ``Responder`` tell each other, besides requests and responses.
///
/// Sendable because it is only used on the connection's event loop. Its properties are read or replaced as a whole, so
/// they skip exclusivity checks.
package final class ClientConnection: @unchecked Sendable {
    /// The first authenticated caller, whose share of connections this one counts against.
    @exclusivity(unchecked) package private(set) var caller: CallerShare?
    /// Whether the current request arrived while earlier ones were unanswered.
    @exclusivity(unchecked) package internal(set) var isPipelined = false
    @exclusivity(unchecked) var isPipelinePaused = false
    /// Whether the server has no room to keep the connection after its next response. It may be evicted sooner, so
    /// no write may start on it.
    @exclusivity(unchecked) package internal(set) var isOverLimit = false
    /// Whether the latest request has asked for heartbeats.
    @exclusivity(unchecked) package internal(set) var acceptsHeartbeats = false
    /// The earliest time at which the current request may have been complete.
    @exclusivity(unchecked) var receivedAt: UInt64 = 0
    /// When the current request was handed to the responder.
    @exclusivity(unchecked) var handledAt: UInt64 = 0
    /// Set by the responder while it handles a request, to get it back in ``Responder/interrupt(_:)``.
    @exclusivity(unchecked) package var currentCall: (any ResponseOwner)?

    /// Nil once the connection has closed.
    var handler: HTTPConnectionHandler?

    private let stalls: StallDetector?
    private let registration: (registry: ConnectionRegistry, number: ConnectionRegistry.Number)?

    init(stalls: StallDetector? = nil, registration: (ConnectionRegistry, ConnectionRegistry.Number)? = nil) {
        self.stalls = stalls
        self.registration = registration
    }

    package func setCaller(_ share: CallerShare) {
        caller = share
        if let (registry, number) = registration { isOverLimit = !registry.admit(number, for: share) }
    }

    func markDrained() {
        if let (registry, number) = registration { registry.markDrained(number) }
    }

    /// Sends `102 Processing`, which shows the client of a waiting request that the server still runs.
    ///
    /// The request must have asked for it with `Connection: conclave-heartbeat`. A proxy removes such an option
    /// (RFC 9110, section 7.6.1), so no client relies on interim responses that might not reach it.
    ///
    /// - Returns: False if nothing was sent: the request has not asked, is not the only one, or should end soon.
    package func sendHeartbeat() -> Bool { handler?.sendHeartbeat() ?? false }

    /// Delays further requests until the current one is answered. For requests whose responses may be large.
    package func pausePipeline() { isPipelinePaused = true }

    /// Returns the arrival of the current request; nil if the connection has no socket.
    package func arrival(preparationSeconds: Int = 0, isMultiStep: Bool = false) -> RequestArrival? {
        stalls.map {
            RequestArrival(at: receivedAt, stalls: $0, preparationSeconds: preparationSeconds, isMultiStep: isMultiStep)
        }
    }
}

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
    /// The earliest time at which the current request may have been complete.
    @exclusivity(unchecked) var receivedAt: UInt64 = 0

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

    /// Delays further requests until the current one is answered. For requests whose responses may be large.
    package func pausePipeline() { isPipelinePaused = true }

    /// Returns the arrival of the current request; nil if the connection has no socket.
    package func arrival(preparationSeconds: Int = 0, isMultiStep: Bool = false) -> RequestArrival? {
        stalls.map {
            RequestArrival(at: receivedAt, stalls: $0, preparationSeconds: preparationSeconds, isMultiStep: isMultiStep)
        }
    }
}

internal import NIOCore
internal import Synchronization
internal import Telemetry

/// Tracks a server's open connections, and chooses which one makes room for a new one. Thread-safe.
///
/// A connection is provisional until a caller has authenticated on it, and is then admitted if the caller's share
/// allows. New connections never evict admitted ones, so a client without credentials cannot displace one with them.
final class ConnectionRegistry: Sendable {
    struct Limits: Sendable {
        /// The limit on admitted connections.
        var connectionsMax: Int
        var handshakesMax: Int
        var longPollConnections: Int

        /// The room for provisional and draining connections, which lets a full server find out who a new client is.
        var margin: Int { min(max(connectionsMax / 8, 2), 256) }
        /// The limit on all connections but those with long polls.
        var totalMax: Int { connectionsMax + margin }
    }

    typealias Number = ConnectionShares.Number
    private typealias Connection = (channel: any Channel, address: String?)

    /// How far an unauthenticated connection has come. Each stage counts as an account, with a caller for each address,
    /// so a flood evicts only the connections that stop where it does.
    enum Stage: String {
        case silent
        /// The server has answered the ClientHello.
        case handshaking
        /// Like `handshaking`, but the handshake limit does not evict it. A quarter of that limit is granted this, so that
        /// some handshakes finish even while clients reconnect fast enough to evict each other.
        case protectedHandshake
        /// The TLS handshake is complete or, without TLS, the first request.
        case established
    }

    /// An open connection is in one of the four sets, or in none after its eviction.
    private struct State {
        var connections: [Number: Connection] = [:]
        /// Unauthenticated or beyond their caller's share. No signed write runs on them.
        var provisional = ConnectionShares()
        var admitted = ConnectionShares()
        /// Displaced by another caller, and finishing their calls.
        var draining = ConnectionShares()
        var longPolls = ConnectionShares()
        var nextNumber: Number = 0
        var isStopping = false
        var whenEmpty: EventLoopPromise<Void>?

        var protectedCount: Int { provisional.count(in: Stage.protectedHandshake.rawValue) }

        /// Removes the connection that must make room for a new one, if a limit is reached.
        mutating func evict(_ limits: Limits) -> (number: Number, reason: DroppedConnections.Reason)? {
            let silentCount = provisional.count(in: Stage.silent.rawValue)
            let handshakingCount = provisional.count(in: Stage.handshaking.rawValue)
            if silentCount + handshakingCount + protectedCount >= limits.handshakesMax {
                let stage: Stage = silentCount >= handshakingCount ? .silent : .handshaking
                return provisional.evict(from: stage.rawValue).map { ($0, .handshakeLimit) }
            }
            guard provisional.count + admitted.count + draining.count >= limits.totalMax else { return nil }
            // Slow calls must leave half of the margin to new clients.
            let number = draining.count > limits.margin / 2 ? draining.evict() : provisional.evict()
            return number.map { ($0, .connectionLimit) }
        }
    }

    let limits: Limits
    private let listener: DroppedConnections.Listener
    private let state = Mutex(State())
    private let hasEvictedHandshake = Atomic(false)

    init(limits: Limits, listener: DroppedConnections.Listener) {
        self.limits = limits
        self.listener = listener
    }

    /// Adds an accepted connection, and closes another if a limit is reached.
    ///
    /// - Returns: Nil if the server is stopping; the caller then closes the channel.
    func add(_ channel: any Channel, address: String?) -> Number? {
        var evicted: (connection: Connection, reason: DroppedConnections.Reason)?
        let number = state.withLock { state -> Number? in
            guard !state.isStopping else { return nil }
            if let (victim, reason) = state.evict(limits) { evicted = state.connections[victim].map { ($0, reason) } }
            let number = state.nextNumber
            state.nextNumber += 1
            state.connections[number] = (channel, address)
            state.provisional.insert(number, for: CallerShare(account: Stage.silent.rawValue, caller: address ?? ""))
            return number
        }
        if let (connection, reason) = evicted {
            if reason == .handshakeLimit { hasEvictedHandshake.store(true, ordering: .relaxed) }
            DroppedConnections.shared.record(listener, reason, from: connection.address)
            connection.channel.close(promise: nil)
        }
        return number
    }

    /// Returns whether the limit on handshakes has closed a connection since the last call.
    func takeHasEvictedHandshake() -> Bool { hasEvictedHandshake.exchange(false, ordering: .relaxed) }

    /// Counts a new connection against the client that a load balancer has named, instead of the balancer.
    func setAddress(_ address: String?, of number: Number) {
        state.withLock { state in
            state.connections[number]?.address = address
            guard let share = state.provisional.remove(number) else { return }
            state.provisional.insert(number, for: CallerShare(account: share.account, caller: address ?? ""))
        }
    }

    func advance(_ number: Number, to stage: Stage) {
        state.withLock { state in
            guard let share = state.provisional.remove(number) else { return }
            let stage = stage == .handshaking && state.protectedCount < limits.handshakesMax / 4 ? .protectedHandshake : stage
            state.provisional.insert(number, for: CallerShare(account: stage.rawValue, caller: share.caller))
        }
    }

    /// Counts a connection against its caller's share. On a full server, it displaces the oldest connection of the
    /// caller that has most, which closes as soon as it is idle.
    ///
    /// - Returns: False if the caller has its full share already. The connection then stays provisional.
    func admit(_ number: Number, for share: CallerShare) -> Bool {
        var displaced: Connection?
        let isAdmitted = state.withLock { state in
            guard state.provisional.remove(number) != nil else { return false }
            if state.admitted.count >= limits.connectionsMax {
                guard let victim = state.admitted.displace(for: share) else {
                    state.provisional.insert(number, for: share)
                    return false
                }
                state.draining.insert(victim.number, for: victim.share)
                displaced = state.connections[victim.number]
            }
            state.admitted.insert(number, for: share)
            return true
        }
        if let displaced { drain(displaced) }
        return isAdmitted
    }

    /// Counts a connection among those with long polls, also between polls, since its client polls again after each
    /// response. If there is no room, one of the caller that has most counts as an ordinary connection again.
    ///
    /// - Returns: Whether this call moved it there.
    func noteLongPoll(_ number: Number) -> Bool {
        var displaced: Connection?
        let isMoved = state.withLock { state in
            guard let share = state.admitted.share(of: number) ?? state.provisional.share(of: number) else { return false }
            let victim = state.longPolls.count < limits.longPollConnections ? nil : state.longPolls.displace(for: share)
            guard state.longPolls.count < limits.longPollConnections else { return false }
            state.admitted.remove(number)
            state.provisional.remove(number)
            state.longPolls.insert(number, for: share)
            guard let victim else { return true }
            if state.admitted.count < limits.connectionsMax {
                state.admitted.insert(victim.number, for: victim.share)
            } else {
                state.draining.insert(victim.number, for: victim.share)
                displaced = state.connections[victim.number]
            }
            return true
        }
        if let displaced { drain(displaced) }
        return isMoved
    }

    private func drain(_ connection: Connection) {
        DroppedConnections.shared.record(listener, .connectionLimit, from: connection.address)
        connection.channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
    }

    /// Records that a draining connection has answered its last call.
    func markDrained(_ number: Number) {
        state.withLock { state in
            if let share = state.draining.remove(number) { state.provisional.insert(number, for: share) }
        }
    }

    /// Removes a closed connection.
    func remove(_ number: Number) {
        let whenEmpty = state.withLock { state -> EventLoopPromise<Void>? in
            state.connections[number] = nil
            state.provisional.remove(number)
            state.admitted.remove(number)
            state.draining.remove(number)
            state.longPolls.remove(number)
            return state.connections.isEmpty ? state.whenEmpty.take() : nil
        }
        whenEmpty?.succeed()
    }

    var connectionCount: Int { state.withLock { $0.connections.count } }

    /// Admits nobody from now on.
    ///
    /// - Parameter whenEmpty: Kept when the last connection is gone.
    /// - Returns: The connections that are open.
    func stop(whenEmpty: EventLoopPromise<Void>) -> [any Channel] {
        let channels = state.withLock { state -> [any Channel] in
            state.isStopping = true
            if !state.connections.isEmpty { state.whenEmpty = whenEmpty }
            return state.connections.values.map(\.channel)
        }
        if channels.isEmpty { whenEmpty.succeed() }
        return channels
    }

    /// The connections that are open.
    var channels: [any Channel] { state.withLock { $0.connections.values.map(\.channel) } }
}

internal import NIOCore
internal import Synchronization
internal import Telemetry

/// Tracks a server's open connections, and chooses which one makes room for a new one. Thread-safe.
///
/// A connection is provisional until a caller has authenticated on it, and is then admitted if the caller's share
/// allows. New connections evict only provisional ones, so a client without credentials cannot displace one with them.
final class ConnectionRegistry: Sendable {
    struct Limits: Sendable {
        /// The limit on admitted connections.
        var connectionsMax: Int
        var handshakesMax: Int
        var longPollConnections: Int

        /// The limit on admitted and provisional connections together. The margin lets a full server find out who a
        /// new client is.
        var totalMax: Int { connectionsMax + min(max(connectionsMax / 8, 2), 256) }
    }

    typealias Number = ConnectionShares.Number

    /// An open connection is in one of the three sets, or in none after its eviction.
    private struct State {
        var connections: [Number: (channel: any Channel, address: String?)] = [:]
        var provisional = ConnectionShares()
        var admitted = ConnectionShares()
        var longPolls: Set<Number> = []
        var nextNumber: Number = 0
        var isStopping = false
        var whenEmpty: EventLoopPromise<Void>?

        /// Returns the admitted connection that must yield to one more of `share`, if that makes the shares more equal.
        func connectionDisplaced(by share: CallerShare) -> (number: Number, share: CallerShare)? {
            if let largest = admitted.largestAccount, admitted.count(in: largest) > admitted.count(in: share.account) + 1 {
                return admitted.oldestOfLargestCaller(in: largest)
            }
            guard let victim = admitted.oldestOfLargestCaller(in: share.account) else { return nil }
            return admitted.count(of: victim.share) > admitted.count(of: share) + 1 ? victim : nil
        }
    }

    /// Groups the connections with an unfinished handshake, with a caller for each address.
    private static let handshakeAccount = "handshake"

    let limits: Limits
    private let listener: DroppedConnections.Listener
    private let state = Mutex(State())

    init(limits: Limits, listener: DroppedConnections.Listener) {
        self.limits = limits
        self.listener = listener
    }

    /// Adds an accepted connection, and closes a provisional one if a limit is reached.
    ///
    /// - Returns: Nil if the server is stopping; the caller then closes the channel.
    func add(_ channel: any Channel, address: String?) -> Number? {
        var evicted: (channel: any Channel, address: String?)?
        var isHandshakeLimit = false
        let number = state.withLock { state -> Number? in
            guard !state.isStopping else { return nil }
            isHandshakeLimit = state.provisional.count(in: Self.handshakeAccount) >= limits.handshakesMax
            if isHandshakeLimit || state.provisional.count + state.admitted.count >= limits.totalMax,
                let account = isHandshakeLimit ? Self.handshakeAccount : state.provisional.largestAccount,
                let victim = state.provisional.oldestOfLargestCaller(in: account)
            {
                state.provisional.remove(victim.number)
                evicted = state.connections[victim.number]
            }
            let number = state.nextNumber
            state.nextNumber += 1
            state.connections[number] = (channel, address)
            state.provisional.insert(number, for: CallerShare(account: Self.handshakeAccount, caller: address ?? ""))
            return number
        }
        if let evicted {
            DroppedConnections.shared.record(listener, isHandshakeLimit ? .handshakeLimit : .connectionLimit, from: evicted.address)
            evicted.channel.close(promise: nil)
        }
        return number
    }

    /// Records the end of the TLS handshake or, without TLS, the first request.
    func handshakeCompleted(_ number: Number) {
        state.withLock { state in
            guard let share = state.provisional.remove(number) else { return }
            state.provisional.insert(number, for: .anonymous(from: share.caller))
        }
    }

    /// Counts a connection against its caller's share. On a full server, it displaces the oldest connection of the
    /// largest caller, which closes as soon as it is idle.
    ///
    /// - Returns: False if the caller has its full share already. The connection then stays provisional.
    func admit(_ number: Number, for share: CallerShare) -> Bool {
        var displaced: (channel: any Channel, address: String?)?
        let isAdmitted = state.withLock { state in
            guard state.provisional.remove(number) != nil else { return false }
            if state.admitted.count >= limits.connectionsMax {
                guard let victim = state.connectionDisplaced(by: share) else {
                    state.provisional.insert(number, for: share)
                    return false
                }
                state.admitted.remove(victim.number)
                state.provisional.insert(victim.number, for: victim.share)
                displaced = state.connections[victim.number]
            }
            state.admitted.insert(number, for: share)
            return true
        }
        if let displaced {
            DroppedConnections.shared.record(listener, .connectionLimit, from: displaced.address)
            displaced.channel.pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        }
        return isAdmitted
    }

    /// Counts a connection among those with long polls until it is closed, since its client polls again after each
    /// response.
    ///
    /// - Returns: Whether this call moved it there.
    func noteLongPoll(_ number: Number) -> Bool {
        state.withLock { state in
            guard state.longPolls.count < limits.longPollConnections,
                state.admitted.remove(number) != nil || state.provisional.remove(number) != nil
            else { return false }
            state.longPolls.insert(number)
            return true
        }
    }

    /// Removes a closed connection.
    func remove(_ number: Number) {
        let whenEmpty = state.withLock { state -> EventLoopPromise<Void>? in
            state.connections[number] = nil
            state.provisional.remove(number)
            state.admitted.remove(number)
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

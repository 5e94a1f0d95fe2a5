package import API
package import Crypto
internal import Encodings
internal import Keyring
package import Logging
internal import NIOCore
package import Replicas
package import Requests
package import Rotation
package import State

/// This node's own cluster, as seen by the code that talks to other regions. Thread-safe.
package struct LocalClusterContext: Sendable {
    let state: ReplicatedState
    package let clock: @Sendable () -> Timestamp
    package let runtime: any RegionRuntime
    /// The channels of each delivery session, in the order in which they send.
    let channelTypes: [any DeliveryChannel.Type]
    /// If nil, no forced replica overwrites a secret that might be protected.
    let overwriteAuthorizer: (any OverwriteAuthorizer)?
    /// Checks the functions that a switch-over moves here. Nil only in tests that have no API services.
    package let functionCheck: StandbyFunctionCheck?
    /// Proposes changes to this cluster's log.
    package private(set) var handle: StateHandle
    package var predecessorTracker = PredecessorTracker()
    let senderTracker = SenderTracker()
    private let credentialProvider: @Sendable () async throws -> Credential

    package var store: StateStore { state.store }
    package var logger: Logger { state.logger }

    /// - Parameter credential: Returns the TLS credential that this node currently presents to other nodes.
    package init(
        _ state: ReplicatedState, channelTypes: [any DeliveryChannel.Type],
        overwriteAuthorizer: (any OverwriteAuthorizer)? = nil, functionCheck: StandbyFunctionCheck? = nil,
        runtime: any RegionRuntime = SystemRegionRuntime(),
        clock: @escaping @Sendable () -> Timestamp,
        credential: @escaping @Sendable () async throws -> Credential
    ) {
        self.overwriteAuthorizer = overwriteAuthorizer
        self.functionCheck = functionCheck
        self.state = state
        self.channelTypes = channelTypes
        self.clock = clock
        self.runtime = runtime
        handle = StateHandle(store: state.store, log: state.log, visibility: state.applier, clock: clock)
        credentialProvider = credential
    }

    /// Returns a copy that proposes through a leader task's handle, which rejects proposals once leadership is lost.
    /// The copy keeps this clock.
    func withLeaderHandle(_ leaderHandle: StateHandle) -> LocalClusterContext {
        var copy = self
        copy.handle = leaderHandle.timed(by: clock)
        return copy
    }

    package func component<Kind: Component>(_ kind: Kind.Type) -> Kind { state.component(kind) }

    func credential() async throws -> Credential { try await credentialProvider() }

    /// Describes this cluster to other regions. Returns nil if this node has not caught up yet.
    package func regionInfo() throws -> Region? {
        guard let cluster = try store.clusterRecord() else { return nil }
        return Region(
            name: cluster.region, clusterID: store.keyring.clusterID, caPEM: cluster.trustedPEM,
            endpoints: try endpoints())
    }

    /// The peer addresses of this cluster's active nodes.
    func endpoints() throws -> [NodeAddress] {
        Array(
            try store.nodes().filter { $0.state == .active }.map(\.peerAddress).prefix(StateLimits.regionEndpointsMax))
    }

    /// This cluster's membership, as reported to another region. Empty while that region is paused, because this
    /// cluster may be a restored copy whose original is still running.
    func membership(for region: RegionRecord) throws -> RegionMembership {
        try linkMode(for: region).isPaused ? RegionMembership() : membership()
    }

    func membership() throws -> RegionMembership {
        var members = RegionMembership()
        for node in try store.nodes() {
            switch node.state {
            case .active: members.activeNodeIDs.append(node.id)
            case .removed(let at): members.lastRemovalAt = max(members.lastRemovalAt, at)
            }
        }
        members.activeNodeIDs = Array(members.activeNodeIDs.prefix(StateLimits.regionEndpointsMax))
        return members
    }

    func greetingRequest(to region: RegionRecord, judging remote: RemoteCluster? = nil) throws -> GreetingRequest {
        GreetingRequest(
            members: try membership(for: region), level: try store.level(), caUpdate: try caUpdate(for: region),
            introduction: try introduction(to: region, judging: remote))
    }

    /// Stores the membership that a region reported, if it is newer than the stored one.
    func updateMembership(_ members: RegionMembership, of region: RegionRecord) async throws {
        guard members.isNewer(than: region.members) else { return }
        _ = try await proposeAndWait(.setMembers(members, region: region.region.name))
    }

    /// Stores the feature level that a region reported.
    package func updateLevel(_ level: FeatureLevel, ofRegion name: String) async throws {
        guard try store.replicas.level(ofRegion: name) != level else { return }
        _ = try await proposeAndWait(.setLevel(level, region: name))
    }

    /// Proposes a command and returns its outcome.
    ///
    /// - Parameter account: The secret's account, if the command is about a secret.
    package func propose(_ command: RegionCommand, in account: AccountID = .nobody) async throws(ProposalFailure)
        -> Outcome
    {
        try await handle.propose(.region(command), in: account)
    }

    /// Like ``propose(_:in:)``, but returns only once queries on this node see the change.
    package func proposeAndWait(_ command: RegionCommand, in account: AccountID = .nobody) async throws(ProposalFailure)
        -> Outcome
    {
        try await handle.proposeAndWait(.region(command), in: account)
    }
}

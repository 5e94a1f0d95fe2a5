package import API
package import ArgumentParser
package import CommandLine
package import State

/// A feature module, such as KMS or backups. It declares everything that the module adds to the kernel.
///
/// The static members need no node. An instance is the capability's part of one running node, and is used from any
/// thread. A node starts a capability in three steps, and passes each step's result to the next: ``readSettings(from:_:)``,
/// ``startEarly(_:on:)`` and ``init(on:early:)``. Only the first two have defaults, so a new capability must consider all
/// other members.
package protocol Capability: Sendable {
    associatedtype Settings: Sendable = Void
    /// What the capability sets up before the node talks to its peers.
    associatedtype EarlyPart: Sendable = Settings

    /// The capability's commands and tables in the replicated state; `.none` if it has none.
    static var stateDescription: StateDescription { get }
    /// The AWS services that the capability offers to clients.
    static var services: [Service] { get }

    /// The operator commands and system events that the capability records in the audit trail.
    static var auditActions: [any DocumentedAuditAction] { get }
    /// The codes of the findings that the capability reports.
    static var findingCodes: [any FindingCode] { get }
    /// The capability's limits that users and operators can reach.
    static var limits: [LimitSection] { get }
    /// Subcommands of `conclave`.
    static var commands: [any ParsableCommand.Type] { get }
    /// Subcommands of `conclave operator`.
    static var operatorCommands: [any ParsableCommand.Type] { get }
    /// The requests that the capability handles on the admin socket.
    static var adminRequests: [any AdminRequest.Type] { get }

    /// Reads and validates the capability's settings. It must change nothing on disk, since `conclave operator check` calls it.
    static func readSettings(from source: SettingsSource, _ shared: inout SharedSettings) throws(CommandFailure)
        -> Settings

    /// Sets up what must exist when the first peer message arrives. The keyring and the state are open by now.
    static func startEarly(_ settings: Settings, on node: inout StartingNode) throws -> EarlyPart

    /// Starts the work that runs on every node. The node's peer links are up by now, and its state has
    /// ``FeatureLevel/oldestServed``, but it may not have caught up yet.
    init(on node: NodeContext, early: EarlyPart) async

    /// Creates the per-node objects that the capability's operations share, such as caches. Called once, to build the
    /// ``Services``.
    func makeComponents() -> [any Component]

    /// Called once, when the node is about to serve clients.
    ///
    /// - Returns: The tasks to run whenever this node is the leader.
    func serve(_ services: Services) async -> [any LeaderTask]

    /// Called at each scrape; must not block.
    func addMetrics(to page: inout MetricsPage)

    /// Returns the problems that this node currently sees. Called every few seconds once the node serves clients, even
    /// without quorum, and never concurrently. It may read a few rows, but none per secret, and must not block its
    /// thread. If it throws or hangs, that is itself reported as a finding.
    func findings() async throws -> [Finding]

    /// Called after the last request of a client or an operator, and before the node's log is closed.
    func close() async
}

extension Capability where Settings == Void {
    package static func readSettings(from source: SettingsSource, _ shared: inout SharedSettings) {}
}

extension Capability where EarlyPart == Settings {
    package static func startEarly(_ settings: Settings, on node: inout StartingNode) -> Settings { settings }
}

/// A capability that has neither settings nor an early start.
package protocol SimpleCapability: Capability where Settings == Void, EarlyPart == Void {
    init(on node: NodeContext)
}

extension SimpleCapability {
    package init(on node: NodeContext, early: Void) { self.init(on: node) }
}

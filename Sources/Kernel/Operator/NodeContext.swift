package import API
package import AuditTrail
package import CommandLine
package import Logging
package import Node
package import State
internal import Synchronization

/// A running node, as capabilities and admin requests see it. Thread-safe.
package final class NodeContext: Sendable {
    package let member: ClusterMember
    package let store: StateStore
    package let directory: DataDirectory
    /// Nil on a node without an audit trail.
    package let trail: Trail?
    package let counters: RequestCounters
    package let logger: Logger
    package let findings: FindingRegistry
    let statusFlags: [StatusFlag]
    let isCompacting = Atomic(false)
    private let dependencyValues: [any Sendable]
    private let activeServices = Mutex<Services?>(nil)

    /// - Parameter dependencies: The values that the executable created for capabilities before the node started, which
    ///   ``dependency(_:)`` looks up by type.
    package init(
        member: ClusterMember, store: StateStore, directory: DataDirectory, trail: Trail?, counters: RequestCounters,
        statusFlags: [StatusFlag],
        findings: FindingRegistry, dependencies: [any Sendable], logger: Logger
    ) {
        self.member = member
        self.store = store
        self.directory = directory
        self.trail = trail
        self.counters = counters
        self.statusFlags = statusFlags
        self.findings = findings
        dependencyValues = dependencies
        self.logger = logger
    }

    /// Returns a value that the executable created for a capability before the node started, such as its settings or
    /// its listener on the peer port.
    package func dependency<Value>(_ type: Value.Type) -> Value {
        for case let value as Value in dependencyValues { return value }
        preconditionFailure("the executable prepares no \(type)")
    }

    /// Marks the node as serving clients.
    package func startServing(_ services: Services) { activeServices.withLock { $0 = services } }

    /// - Throws: ``CommandFailure`` before the node serves clients.
    package func services() throws -> Services {
        guard let services = activeServices.withLock({ $0 }) else { throw CommandFailure.notServingYet }
        return services
    }
}

extension CommandFailure {
    package static var notServingYet: Self {
        Self(description: "the node does not serve clients yet; try again in a moment")
    }
}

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
    let flags: [StatusFlag]
    let isCompacting = Atomic(false)
    private let preparedValues: [any Sendable]
    private let openServices = Mutex<Services?>(nil)

    /// - Parameter prepared: See ``prepared(_:)``.
    package init(
        member: ClusterMember, store: StateStore, directory: DataDirectory, trail: Trail?, counters: RequestCounters,
        flags: [StatusFlag],
        findings: FindingRegistry, prepared: [any Sendable], logger: Logger
    ) {
        self.member = member
        self.store = store
        self.directory = directory
        self.trail = trail
        self.counters = counters
        self.flags = flags
        self.findings = findings
        preparedValues = prepared
        self.logger = logger
    }

    /// Returns a value that the executable created for a capability before the node started, such as its settings or
    /// its listener on the peer port.
    package func prepared<Value>(_ type: Value.Type) -> Value {
        for case let value as Value in preparedValues { return value }
        preconditionFailure("the executable prepares no \(type)")
    }

    /// Marks the node as serving clients.
    package func open(_ services: Services) { openServices.withLock { $0 = services } }

    /// - Throws: ``CommandFailure`` before the node serves clients.
    package func services() throws -> Services {
        guard let services = openServices.withLock({ $0 }) else { throw CommandFailure.notServingYet }
        return services
    }
}

extension CommandFailure {
    package static var notServingYet: Self {
        Self(description: "the node does not serve clients yet; try again in a moment")
    }
}

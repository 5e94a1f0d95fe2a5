package import API
package import AuditRecords
package import AuditTrail
package import CommandLine
package import HTTPServer
package import Logging
package import NIOCore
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
    package let findingCatalog: FindingCatalog
    package let certificate: ServedCertificate
    package let auditActions: [any AuditAction]
    let isCompacting = Atomic(false)
    private let startedCapabilities = Mutex<[any Capability]>([])
    private let activeServices = Mutex<Services?>(nil)
    private let apiServer = Mutex<HTTPServer?>(nil)

    package init(
        member: ClusterMember, store: StateStore, directory: DataDirectory, trail: Trail?, counters: RequestCounters,
        auditActions: [any AuditAction], findingCatalog: FindingCatalog,
        findings: FindingRegistry, certificate: ServedCertificate, logger: Logger
    ) {
        self.member = member
        self.store = store
        self.directory = directory
        self.trail = trail
        self.counters = counters
        self.auditActions = auditActions
        self.findings = findings
        self.findingCatalog = findingCatalog
        self.certificate = certificate
        self.logger = logger
    }

    /// The capabilities, in the order of their start. Empty until the state has ``FeatureLevel/oldestServed``.
    package var capabilities: [any Capability] { startedCapabilities.withLock { $0 } }

    package func add(_ capability: any Capability) { startedCapabilities.withLock { $0.append(capability) } }

    /// Returns the running capability of a type, for code that has only the node, such as an ``AdminQuery``.
    ///
    /// - Throws: ``CommandFailure`` if the capability has not started yet.
    package func capability<Kind>(_ kind: Kind.Type) throws -> Kind {
        for case let capability as Kind in capabilities { return capability }
        throw CommandFailure.notServingYet
    }

    /// Marks the node as serving clients.
    package func startServing(_ services: Services) { activeServices.withLock { $0 = services } }

    /// - Throws: ``CommandFailure`` before the node serves clients.
    package func services() throws -> Services {
        guard let services = activeServices.withLock({ $0 }) else { throw CommandFailure.notServingYet }
        return services
    }

    /// Returns ``services()`` once this node has applied every change that the cluster has confirmed.
    package func caughtUpServices() async throws -> Services {
        let services = try services()
        try await services.stateHandle.catchUpUnlessStalled()
        return services
    }

    package func setAPIServer(_ server: HTTPServer) { apiServer.withLock { $0 = server } }

    /// Ends the clients' open connections without failing a request. The node still accepts new ones.
    ///
    /// - Returns: How many connections were open.
    package func retireClientConnections(idleGrace: TimeAmount) async -> Int {
        guard let server = apiServer.withLock({ $0 }) else { return 0 }
        let connectionCount = server.connectionCount
        await server.retireConnections(idleGrace: idleGrace)
        return connectionCount
    }
}

extension CommandFailure {
    package static func noAccount(_ account: AccountID) -> Self {
        Self("there is no account \(account); 'conclave operator account list' shows those that there are")
    }

    package static var notServingYet: Self {
        Self("the node does not serve clients yet; try again in a moment")
    }
}

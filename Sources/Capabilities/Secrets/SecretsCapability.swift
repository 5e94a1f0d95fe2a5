package import API
package import ArgumentParser
internal import AuditRecords
internal import Keyring
internal import Logging
internal import Node
package import Operator
internal import Processes
package import State

/// Implemented by the executable, which knows the capabilities that depend on this one.
package protocol SecretObserverProvider: Sendable {
    /// The observers, in the order in which they are notified of a change. The order affects the state hash, so add new
    /// ones at the end.
    static var secretObservers: [any SecretObserver] { get }
}

/// Secrets with their versions and values. Their API is in the SecretsManager module.
package struct SecretsCapability<Main: SecretObserverProvider>: SimpleCapability {
    package static var stateDescription: StateDescription { SecretsState.description(observers: Main.secretObservers) }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { SecretsAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { SecretsFindingCode.allCases }
    package static var limits: [LimitSection] { SecretsLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] {
        let logNode = node.member.node
        let keyTerm = node.store.keyring.currentTerm
        let applier = logNode.applier
        let clock = logNode.clock
        let recorder = AccessRecorder(log: logNode, keyTerm: keyTerm, clock: { clock.now }) {
            applier.whenEverythingIsVisible($0)
        }
        let findings = ResourceFindings<Self>(codes: SecretsFindingCode.allCases) { [store = node.store] in
            try ExpiryFindings(store: store, now: clock.now, scope: $0).collectFindings()
        }
        return [
            recorder, SecretPolicyPresenceCache(store: node.store, applier: applier), SecretFindingPermissions(),
            findings,
        ]
    }

    package func serve(_ services: Services) -> [any LeaderTask] { [DeletionSweeper(logger: node.logger)] }
    package func addMetrics(to page: inout MetricsPage) {}

    package func findings() async throws -> [Finding] {
        let findings = ExpiryFindings(store: node.store, now: node.member.node.clock.now)
        // Runs on a blocking thread, because the first query reads the record of every secret that has an expiry.
        return try await runBlocking { try findings.collectFindings() }
    }

    package func close() async {}
}

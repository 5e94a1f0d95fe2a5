package import API
package import ArgumentParser
internal import Keyring
internal import Logging
internal import Node
package import Operator
internal import Processes
package import State

/// The executable, which knows the capabilities that stand above this one.
package protocol SecretFollowing: Sendable {
    /// In the order in which they hear of a change. That order feeds the hash of the state, so a new one goes last.
    static var secretFollowers: [any SecretFollower] { get }
}

/// Secrets with their versions and values. The module SecretsManager has their API.
package struct SecretsCapability<Main: SecretFollowing>: Capability {
    package static var state: StateDescription { SecretsState.description(followers: Main.secretFollowers) }
    package static var services: [Service] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var requests: [AdminRoute<Self>] { [] }

    private let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func makeComponents() -> [any Component] {
        let (log, keyTerm) = (node.member.node, node.store.keyring.currentTerm)
        let (applier, clock) = (log.applier, log.clock)
        let recorder = AccessRecorder(log: log, keyTerm: keyTerm, clock: { clock.now }) { applier.whenEverythingIsVisible($0) }
        let findings = ResourceFindings<Self>(codes: ExpiryFindings.codes) { [store = node.store] in
            try ExpiryFindings(store: store, now: clock.now, scope: $0).all()
        }
        return [recorder, SecretPolicyPresence(store: node.store, applier: applier), DescribedSecrets(), findings]
    }

    package func serve(_ services: Services) -> [any LeaderTask] { [DeletionSweeper(logger: node.logger)] }
    package func addMetrics(to page: inout MetricsPage) {}

    package func findings() async throws -> [Finding] {
        let findings = ExpiryFindings(store: node.store, now: node.member.node.clock.now)
        // The first look reads the record of every secret that has a date.
        return try await blocking { try findings.all() }
    }

    package func close() async {}
}

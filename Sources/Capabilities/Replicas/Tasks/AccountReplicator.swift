package import API
internal import Logging
internal import Secrets
package import State

/// Copies changes of secrets to their replicas in other accounts.
package struct AccountReplicator: LeaderTask {
    private static let batchSize = 32
    /// The delay between rounds. A cluster without cross-account replicas uses `idlePollInterval` instead.
    private static let pollInterval = Duration.milliseconds(300)
    private static let idlePollInterval = Duration.seconds(1)

    private let services: Services
    private var store: StateStore { services.state.store }

    /// - Parameter services: Used to check whether a replication's role may use the KMS keys.
    package init(_ services: Services) { self.services = services }

    package func run(with state: StateHandle) async {
        var backoff = DeliveryBackoff()
        await PeriodicTask("copy secrets to their replicas in other accounts", state, services.state.logger).run {
            guard try store.accountReplicas.hasAccountReplicas() else { return Self.idlePollInterval }
            try await runRound(with: state, &backoff)
            return Self.pollInterval
        }
    }

    /// Copies each pending secret once, so that a constantly changing secret cannot starve the others.
    private func runRound(with state: StateHandle, _ backoff: inout DeliveryBackoff) async throws {
        // Deferred commands alone need no commit.
        if !services.state.applier.isEverythingVisible { await state.waitUntilVisibleOrStalled() }
        var copies = try store.accountReplicas.pendingCopies(after: 0, skipping: backoff, limit: Self.batchSize)
        while let last = copies.last, !Task.isCancelled {
            let commands = try copies.compactMap { copy in
                try command(for: copy, &backoff).map {
                    (account: copy.primary.account, command: Command.accountReplica($0))
                }
            }
            // A refused copy stays pending, and must not delay the other secrets.
            _ = try await state.propose(all: commands)
            copies = try store.accountReplicas.pendingCopies(
                after: last.delivery.secretNumber, skipping: backoff, limit: Self.batchSize)
        }
    }

    private func command(for copy: PendingCopy, _ backoff: inout DeliveryBackoff) throws -> AccountReplicaCommand? {
        do {
            guard try isAllowed(copy) else { throw DeliveryResult.keyDenied }
            let command = try store.accountReplicas.copyCommand(for: copy)
            backoff.remove(copy.delivery)
            return command
        } catch let result as DeliveryResult {
            backoff.add(copy.delivery)
            return copy.failureCommand(result)
        }
    }

    private func isAllowed(_ copy: PendingCopy) throws(APIError) -> Bool {
        guard let arn = copy.role else { return true }
        guard let role = try ReplicationRole(arn, for: store.secrets.arn(of: copy.primary), services) else {
            return false
        }
        return try role.isAllowed(
            ReplicationKeyPermission.decrypting(copy.primary, services)
                + ReplicationKeyPermission.encrypting(copy.primary.versions.map(\.id), for: copy.replica, services))
    }
}

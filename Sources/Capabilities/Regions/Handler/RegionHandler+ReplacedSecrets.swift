internal import CommandLine
internal import LMDB
internal import Logging
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import Standby
internal import State

/// Operator commands for secrets that another region has overwritten or removed.
extension RegionHandler {
    func replacedSecrets(namePrefix: String) async throws -> ReplacedSecrets {
        try await localCluster.handle.catchUp()
        return try await localCluster.runtime.runBlocking { [store = localCluster.store] in
            let (secrets, omittedCount) = try store.replicas.replacedSecrets(
                namePrefix: namePrefix, limit: ReplacedSecrets.listedMax)
            let parameters = try replacedParameters(namePrefix: namePrefix)
            let omittedTotal = omittedCount + parameters.omittedCount
            return ReplacedSecrets(
                secrets: secrets.map { ReplacedSecrets.Row(store.secrets.arn(of: $0.record), $0) },
                parameters: parameters.rows, omitted: omittedTotal > 0 ? omittedTotal : nil)
        }
    }

    private var notFoundError: CommandFailure {
        CommandFailure("no replaced secret has that ARN; 'conclave region replaced list' shows those that there are")
    }

    private func replacedSecrets(with arn: SecretARN) throws -> [ReplacedSecret] {
        let store = localCluster.store
        return try store.environment.read { txn in
            try store.replicas.replacedSecrets(arn.reference, of: arn.account, in: txn).filter {
                store.secrets.arn(of: $0.record) == arn
            }
        }
    }

    func restoreWarnings(for arnText: String) async throws -> ReplacedItemWarnings {
        try await localCluster.runtime.runBlocking { [store = localCluster.store] in
            if let parameter = try newestReplacedParameter(arnText) {
                return try store.standbyKeys.restoreWarnings(for: parameter)
            }
            guard case .arn(let arn) = SecretIdentifier(arnText, in: store.scope) else { throw notFoundError }
            let all = try replacedSecrets(with: arn).map { try store.standbyKeys.restoreWarnings(for: $0) }
            guard let warnings = all.first(where: \.mayWidenAccess) ?? all.last else { throw notFoundError }
            return warnings
        }
    }

    package func restoreReplaced(_ arnText: String) async throws {
        if try await restoreReplacedParameter(arnText) { return }
        try await localCluster.handle.catchUp()
        let store = localCluster.store
        guard case .arn(let arn) = SecretIdentifier(arnText, in: store.scope), try !replacedSecrets(with: arn).isEmpty
        else {
            throw notFoundError
        }
        let outcome = try await localCluster.proposeAndWait(.restoreReplaced(arn.reference), in: arn.account)
        if case .failed(.refusal(SecretFailure.secretAlreadyExists)) = outcome {
            let holder = try store.environment.read { txn in
                try store.secrets.record(SecretKey(account: arn.account, name: arn.name), in: txn).flatMap {
                    try store.replicas.replication(of: $0.number, in: txn)
                }
            }
            if let holder, holder.isRuleReplica, let primaryRegion = holder.primaryRegion {
                throw CommandFailure(
                    "a standby rule's replica has the name '\(arn.name.rawValue)'; run 'conclave region pause \(store.scope.region)' in "
                        + "\(primaryRegion), call StopReplicationToReplica here, delete that secret here without a recovery window, "
                        + "restore again, and resume")
            }
            throw CommandFailure(
                "another secret has the name '\(arn.name.rawValue)'; remove that first, a replica with RemoveRegionsFromReplication in "
                    + "the region of its primary")
        }
        if case .failed(.secretNotFound) = outcome { throw notFoundError }
        try requireSuccess(outcome, "the secret is not restored")
        localCluster.logger.notice(
            "an operator restores a secret that another region had replaced", metadata: ["secret": "\(arn)"])
    }
}

internal import CommandLine
internal import API
internal import LMDB
internal import Logging
internal import ParameterStore
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import Standby
internal import State

/// Operator commands for replicas of parameters.
extension RegionHandler {
    func takeOver(_ ids: [ParameterID], from region: String) async throws {
        for start in stride(from: 0, to: ids.count, by: ParameterReplicaCommand.countMax) {
            let batch = Array(ids[start...].prefix(ParameterReplicaCommand.countMax))
            try requireSuccess(
                try await localCluster.handle.propose(.parameterReplicas(.takeOver(from: region, batch))),
                "some parameters are not taken over")
        }
    }

    func replacedParameters(namePrefix: String) throws -> (rows: [ReplacedSecrets.Row], omittedCount: Int) {
        var rows: [ReplacedSecrets.Row] = []
        var matchCount = 0
        try localCluster.store.replicas.forEachReplacedParameter { replaced in
            let path = replaced.parameter.id.name.path
            guard path.hasPrefix(namePrefix) || path.dropFirst().hasPrefix(namePrefix) else { return .continue }
            matchCount += 1
            if rows.count < ReplacedSecrets.listedMax {
                rows.append(ReplacedSecrets.Row(replaced, in: localCluster.store.scope))
            }
            return .continue
        }
        return (rows, matchCount - rows.count)
    }

    func newestReplacedParameter(_ arn: String) throws -> ReplacedParameter? {
        var matches: [ReplacedParameter] = []
        try localCluster.store.replicas.forEachReplacedParameter { replaced in
            if replaced.parameter.id.arn(in: localCluster.store.scope) == arn { matches.append(replaced) }
            return .continue
        }
        return matches.max { $0.replacedAt < $1.replacedAt }
    }

    /// Restores the most recently replaced parameter with that ARN.
    ///
    /// - Returns: False if there is none.
    func restoreReplacedParameter(_ arn: String) async throws -> Bool {
        try await localCluster.handle.catchUp()
        let store = localCluster.store
        guard let newest = try newestReplacedParameter(arn) else { return false }
        let id = newest.parameter.id
        let outcome = try await localCluster.handle.proposeAndWait(.parameterReplicas(.restoreReplaced(id, newest.key)))
        if case .failed(.secretNotFound) = outcome { return false }
        if case .failed(let failure) = outcome,
            try store.environment.read({ try store.parameters.number(of: id, in: $0) }) == nil
        {
            throw CommandFailure("the parameter is not restored: \(APIError(failure).message ?? "\(failure)")")
        }
        guard outcome == .done else {
            let primaryRegion = try store.environment.read { txn in
                try store.parameters.number(of: id, in: txn).flatMap { try store.replicas.replication(of: $0, in: txn) }
            }?.primaryRegion
            guard let primaryRegion else {
                throw CommandFailure("another parameter has the name '\(id.name.displayName)'; delete that first")
            }
            // Without the pause, the rule would recreate the replica as soon as its name is free.
            throw CommandFailure(
                "a standby rule's replica has the name '\(id.name.displayName)'; run 'conclave region pause \(store.scope.region)' in "
                    + "\(primaryRegion), run 'conclave region standby detach' here, delete that parameter here, "
                    + "restore again, and resume")
        }
        localCluster.logger.notice("an operator restores a replaced parameter", metadata: ["parameter": "\(arn)"])
        return true
    }
}

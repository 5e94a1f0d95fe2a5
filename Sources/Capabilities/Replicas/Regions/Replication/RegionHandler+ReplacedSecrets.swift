internal import Logging
package import Secrets
internal import State

/// Operator commands for secrets that another region has overwritten or removed.
extension RegionHandler {
    package func replacedSecrets() async throws -> [(arn: SecretARN, secret: ReplacedSecret)] {
        try await localCluster.handle.catchUp()
        return try localCluster.store.replacedSecrets().map { (localCluster.store.arn(of: $0.record), $0) }
    }

    package func restoreReplaced(_ arnText: String) async throws {
        if try await restoreReplacedParameter(arnText) { return }
        let notFoundError = RegionAdminFailure(
            description: "no replaced secret has that ARN; 'conclave region replaced list' shows those that there are")
        guard case .arn(let arn) = SecretIdentifier(arnText, in: localCluster.store.scope),
            try await replacedSecrets().contains(where: { $0.arn == arn })
        else {
            throw notFoundError
        }
        let outcome = try await localCluster.proposeAndWait(.restoreReplaced(arn.reference), in: arn.account)
        if case .failed(.refusal(SecretFailure.secretAlreadyExists)) = outcome {
            throw RegionAdminFailure(
                description:
                    "another secret has the name '\(arn.name.rawValue)'; remove that first, a replica with RemoveRegionsFromReplication in "
                    + "the region of its primary")
        }
        if case .failed(.secretNotFound) = outcome { throw notFoundError }
        try requireSuccess(outcome, "the secret is not restored")
        localCluster.logger.notice(
            "an operator restores a secret that another region had replaced", metadata: ["secret": "\(arn)"])
    }
}

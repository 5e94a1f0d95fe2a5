package import LMDB
package import Operator
internal import ParameterStore
package import Replicas
internal import Secrets
package import State

extension Finding {
    /// One finding for all of a rule's replicas that have failed for the same reason.
    package static func failedStandbyReplicas(
        count: Int, in region: String, _ result: DeliveryResult, primary: String
    ) -> Finding {
        let reason =
            switch result {
            case .noAccount: "the two regions do not share their accounts"
            case .tierFull: "their account has no room in their tier there"
            case .diskLow: "one of its disks is low"
            case .unreadable: "their KMS keys cannot be used here"
            case .keyNotFound: "it has no KMS key with the same alias"
            case .mixedKeys: "their labelled versions are not all under their current KMS key"
            case .keyWithoutAlias: "their KMS keys have no alias, or belong to another account"
            case .primaryKeyUnusable: "their KMS keys here are disabled, pending deletion or deleted"
            case .keyDisabled: "its KMS key is disabled"
            case .keyPendingDeletion: "its KMS key is pending deletion"
            case .keyDenied: "the use of their KMS keys was denied"
            case .nameTaken, .overwriteDenied, .overwriteUndecided: "it has others with the same names"
            case .superseded: "it has not rejoined this region"
            case .done, .incomplete, .detached, .takenOver: "it has not accepted them"
            }
        return Finding(
            StandbyFindingCode.standbyReplicaFailed, subject: "region \(region): \(result)",
            text: "Secrets and parameters that region \(region) lacks, because \(reason): \(count).",
            advice:
                "\(remedy(for: result, in: region, primary: primary)). The cluster then tries again within five minutes.",
            gracePeriod: .seconds(8))
    }

    private static func remedy(for result: DeliveryResult, in region: String, primary: String) -> String {
        switch result {
        case .noAccount: "Run 'conclave region accounts share' in the accounts' home, and 'follow' in the other region"
        case .tierFull: "Delete parameters of that tier in \(region)"
        case .diskLow: "Free disk space in \(region)"
        case .unreadable, .primaryKeyUnusable: "Enable their KMS keys here, or write the values again under another key"
        case .keyNotFound: "Create a KMS key for encryption with that alias in \(region)"
        case .mixedKeys: "Set their KMS key again with UpdateSecret, and remove your own labels from older versions"
        case .keyWithoutAlias: "Give the keys an alias, or use keys of their own account"
        case .keyDisabled: "Enable the key in \(region)"
        case .keyPendingDeletion: "Cancel the key's deletion in \(region), and enable it"
        case .keyDenied: "Allow the use of the keys in their policies"
        case .nameTaken, .overwriteDenied, .overwriteUndecided: "Delete one of each pair with the same name"
        case .superseded: "Run 'conclave region rejoin \(primary)' in \(region)"
        case .done, .incomplete, .detached, .takenOver: "Follow the fixes of 'conclave status' in \(region)"
        }
    }

    /// Returns nil unless the row is an orphaned replica's.
    ///
    /// - Parameter accountsHome: The region that this one takes for the home of the shared accounts.
    package static func orphanedStandbyReplica(_ row: ReplicationRow, in scope: ARNScope, accountsHome: String?)
        -> Finding?
    {
        guard let origin = row.replication.origin, let state = origin.orphanState else { return nil }
        let region = origin.region
        let arn = row.resource.arn(in: scope)
        let account = row.resource.account
        let command =
            switch row.resource {
            case .secret:
                AWSCommand.text(
                    region: scope.region, "secretsmanager", "stop-replication-to-replica", "--secret-id", arn)
            case .parameter(let id, _):
                "conclave region standby detach \(id.name.path) --account \(account) --data-dir DIRECTORY"
            }
        let cause = "This region and \(region) each have a replica of the other's, so neither accepts writes to it. "
        let (text, advice) =
            switch state {
            case .unlisted:
                (
                    "Region \(region) still has the primary, but has not replicated it here since it removed the "
                        + "pairing. The replica is still readable, and gets no changes.",
                    adviceToReplicateAgain(row.resource, from: origin, to: scope, accountsHome: accountsHome)
                )
            case .noPrimary:
                (
                    "The replica has no primary in \(region) since a restore, a takeover or a removed pairing. It is "
                        + "still readable, gets no changes, and may be the last copy. If \(region) was restored, "
                        + "finish its resume first, which can take the replica back.",
                    "Make it independent, and then keep or delete it: \(command)"
                )
            case .ahead:
                (
                    cause + "This region knows of the later takeover. The fix takes over all primaries of \(region), "
                        + "and the accounts if it is their home. It first shows a plan, which says if \(region) has "
                        + "newer changes."
                        // A former primary that has received nothing may be the older side, and this fix has no plan.
                        + (row.replication.hasJustRejoined
                            ? "" : " To make only this replica writable instead: \(command)"),
                    "conclave region promote --from \(region) --data-dir DIRECTORY"
                )
            case .behind:
                (
                    cause + "Run the command on a node of \(region), which knows of the later takeover. It takes over "
                        + "all primaries of this region. It first shows a plan, which says if this region has newer "
                        + "changes.",
                    "conclave region promote --from \(scope.region) --data-dir ITS_DIRECTORY"
                )
            }
        return Finding(
            StandbyFindingCode.standbyReplicaOrphaned, subject: arn,
            owner: row.resource.kind == .secret ? .secret(account, arn: arn) : .resource(account, arn: arn),
            text: text, advice: advice, gracePeriod: .seconds(8))
    }

    /// Begins with the accounts, since the removal has also ended their sharing there. Repeating that step is harmless.
    private static func adviceToReplicateAgain(
        _ resource: ReplicatedResource, from origin: SecretReplication.Origin, to scope: ARNScope, accountsHome: String?
    ) -> String {
        let (primary, local) = (origin.region, scope.region)
        let verb = accountsHome == primary ? "share" : accountsHome == local ? "follow" : nil
        let accountsStep = verb.map { "conclave region accounts \($0) \(local) --data-dir ITS_DIRECTORY && " } ?? ""
        guard !origin.isRuleReplica, resource.kind == .secret else {
            return "In \(primary): add the rule again, with the --prefix that it needs: \(accountsStep)"
                + "conclave region standby add \(local) --data-dir ITS_DIRECTORY"
        }
        let arn = resource.arn(in: ARNScope(partition: scope.partition, region: primary))
        let command = AWSCommand.text(
            region: primary, "secretsmanager", "replicate-secret-to-regions", "--secret-id", arn,
            "--add-replica-regions", "Region=\(local)")
        return "In \(primary): unless the secret has been deleted there since, request the replica again, with its "
            + "KmsKeyId if it has one: \(accountsStep)\(AWSCommand.selecting(.otherRegion, in: command))"
    }
}

extension StandbyQueries {
    /// Returns nil unless a standby has another resource with the row's name.
    package func nameConflictFinding(_ row: ReplicationRow, in txn: borrowing ReadTransaction) throws -> Finding? {
        let regions = row.replication.replicas.filter { $0.isRuleReplica && $0.status == .failed(.nameTaken) }.map(
            \.region)
        guard !regions.isEmpty else { return nil }
        let arn = row.resource.arn(in: store.scope)
        let isSecret = row.resource.kind == .secret
        var advice =
            "Compare the two parameters, and delete the one that you do not need, in one region only. "
            + "That cannot be undone."
        if let key = row.resource.secret?.key, let record = try store.secrets.record(key, in: txn) {
            var resolver = StandbyKeyResolver(store: store)
            let standbyKey = try resolver.key(of: record, in: txn)
            let keyOption = standbyKey.name.map { ",KmsKeyId=\(standbyKey.refusal == nil ? $0 : "KEY")" } ?? ""
            // Only the other secret's primary can be overwritten, and any of these regions may have it.
            let overwriteCommand = regions.map { region in
                AWSCommand.text(
                    region: store.scope.region, "secretsmanager", "replicate-secret-to-regions", "--secret-id", arn,
                    "--add-replica-regions",
                    "Region=\(region)\(keyOption)", "--force-overwrite-replica-secret")
            }.joined(separator: " && ")
            let returnCommand = regions.map { region in
                AWSCommand.text(
                    region: store.scope.region, "secretsmanager", "remove-regions-from-replication", "--secret-id", arn,
                    "--remove-replica-regions", region)
            }.joined(separator: " && ")
            advice =
                "Compare the two secrets. To keep this one, overwrite the other, which stays recoverable for 30 days: "
                + "\(overwriteCommand) ; once the replica is InSync, return it to the rule: \(returnCommand)"
        }
        return Finding(
            StandbyFindingCode.standbyNameConflict, subject: arn,
            owner: isSecret ? .secret(row.resource.account, arn: arn) : .resource(row.resource.account, arn: arn),
            text:
                "The standby \(regions.joined(separator: ", ")) has another \(isSecret ? "secret" : "parameter") with "
                + "this name, and so no replica. If that is a replica from a third region, remove it at its primary.",
            advice: advice, gracePeriod: .seconds(8))
    }
}

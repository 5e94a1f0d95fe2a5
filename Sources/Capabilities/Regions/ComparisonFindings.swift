internal import CommandLine
internal import Operator
internal import ParameterStore
internal import Replicas
internal import State

/// The codes of the findings that a verification of a region gives.
enum ComparisonFindingCode: String, FindingCode {
    case regionDiffers = "region-differs"
    case regionReplicaOrphaned = "region-replica-orphaned"

    static let topic = ReplicasFindingCode.topic

    var entry: FindingEntry {
        switch self {
        case .regionDiffers:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: """
                    A region has other values, policies, tags or identities than their primary, and a repair may lose \
                    a value or widen access. Critical if it stands for `cluster-reverted` during an upgrade.
                    """,
                fix: "Run `conclave region compare REGION`. Repeat here what you want to keep, and confirm the rest.")
        case .regionReplicaOrphaned:
            FindingEntry(
                .warning, fixTouches: .production, concernsStandby: true,
                meaning: "A region serves a replica of something that this region does not replicate to it.",
                fix: "Follow the finding, which makes it independent, or replicates it again after a removed pairing.")
        }
    }
}

extension ComparisonQueries {
    /// Reports what the last verification of a region has not repaired.
    func findings(of region: String, listedMax: Int) throws -> [Finding] {
        let differences = try firstUnrepairedDifferences(from: region)
        guard let first = differences.first else { return [] }
        var findings: [Finding] = []
        if !first.isOrphan {
            // Names nothing, since a reader of the cluster's findings may not see every account's secrets.
            let isHeld = first.effects.contains(.clusterRolledBack)
            let cause =
                isHeld
                ? "This cluster's disks were rolled back, so region \(region) gets no changes, not even revocations. "
                : "Region \(region) differs from this one, and a repair may lose a value or widen access. "
            findings.append(
                Finding(
                    ComparisonFindingCode.regionDiffers, severity: isHeld ? .critical : nil,
                    subject: "region \(region)",
                    text: cause + "The command lists the differences, and asks.",
                    advice: isHeld
                        ? "If this is a clone, stop it. Otherwise let it reach that region, "
                            + "and then run: conclave operator resume --data-dir DIRECTORY"
                        : "conclave region compare \(region) --data-dir DIRECTORY"))
        }
        // A new rule may still adopt the replicas.
        guard try !store.standby.records(.outgoing).contains(where: { $0.region == region && $0.backfill != nil })
        else {
            return findings
        }
        return try findings
            + differences.filter(\.isOrphan).prefix(listedMax).compactMap(\.resource).compactMap {
                guard let listed = try store.standby.replicaRegions(of: $0, afterRemoving: region) else {
                    return orphanFinding($0, in: region)
                }
                return listed.contains(region) ? nil : try unlistedReplicaFinding($0, in: region)
            }
    }

    private func unlistedReplicaFinding(_ resource: ReplicatedResource, in region: String) throws -> Finding {
        let arn = resource.arn(in: ARNScope(partition: store.scope.partition, region: region))
        let home = try store.sharedAccounts.home()
        let mustShare = home?.region == store.scope.region && home?.includes(region) == false
        return Finding(
            ComparisonFindingCode.regionReplicaOrphaned, subject: arn, owner: .resource(resource.account, arn: arn),
            text: "This region still has the primary, but has not replicated it to \(region) since it removed the "
                + "pairing. The replica is still readable, and gets no changes.",
            advice: "Request a secret's replica again with ReplicateSecretToRegions, or add a rule, with the --prefix "
                + "that it needs: "
                + (mustShare ? "conclave region accounts share \(region) --data-dir DIRECTORY && " : "")
                + "conclave region standby add \(region) --data-dir DIRECTORY",
            gracePeriod: .seconds(20))
    }

    private func orphanFinding(_ resource: ReplicatedResource, in region: String) -> Finding {
        let arn = resource.arn(in: ARNScope(partition: store.scope.partition, region: region))
        let command =
            switch resource {
            case .secret:
                AWSCommand.selecting(
                    .otherRegion,
                    in: AWSCommand.text(
                        region: region, "secretsmanager", "stop-replication-to-replica", "--secret-id", arn))
            case .parameter(let id, _):
                "conclave region standby detach \(id.name.path) --account \(id.account) --data-dir ITS_DIRECTORY"
            }
        return Finding(
            ComparisonFindingCode.regionReplicaOrphaned, subject: arn, owner: .resource(resource.account, arn: arn),
            text: "The replica in \(region) has no primary here. It is still readable, gets no changes, and may be the "
                + "last copy. Make it independent, and then keep or delete it.",
            advice: "In \(region): \(command)", gracePeriod: .seconds(20))
    }
}

internal import ByteCodec
internal import Identities
internal import LMDB
internal import Policies
package import Replicas
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State

/// A policy whose effect depends on the region.
package struct RegionalPolicy: Sendable {
    /// Names the policy at the start of a sentence.
    var name: String
    /// Names the policy as the subject of a finding.
    var subject: String
    var account: AccountID
    /// Nil for a policy in IAM.
    var secretARN: String?
}

extension StandbyKeyQueries {
    private static let listedPoliciesMax = 20

    /// Describes the keys that differ between this region and `region`, and the policies that treat the two
    /// differently. It works in a primary and in a standby, and does not need the other region.
    ///
    /// Reads all policies, so call it off the event loop.
    package func policyWarnings(for region: String) throws -> [String] {
        var rules: [StandbyRule] = []
        var warnings: [String] = []
        for direction in [StandbyRecord.Direction.outgoing, .incoming] {
            guard let record = try store.standby.records(direction).first(where: { $0.region == region }) else {
                continue
            }
            rules += record.rules
            guard let report = try store.standby.keyReport(direction, of: region),
                report.rulesDigest == KeyReport.digest(of: record.rules)
            else {
                warnings.append("The KMS keys have not been compared with those of \(region) yet.")
                continue
            }
            let (primary, standby) =
                direction == .outgoing ? (store.scope.region, region) : (region, store.scope.region)
            warnings += report.differences.map { $0.text(primary: primary, standby: standby) }
            if report.omittedCount > 0 { warnings.append("More KMS keys that differ: \(report.omittedCount).") }
            warnings += report.regionalDenies.map {
                "In \($0) denies kms:Decrypt for a key in \(primary), but not for its match in \(standby), so a promotion ends that Deny."
            }
        }
        guard !rules.isEmpty else { return [] }
        let policies = try regionalPolicies(under: rules) { $0.distinguishes(region, from: store.scope.region) }
        warnings += policies.prefix(Self.listedPoliciesMax).map {
            "\($0.name) treats \(store.scope.region) and \(region) differently."
        }
        if policies.count > Self.listedPoliciesMax {
            warnings.append(
                "More policies that treat the regions differently: \(policies.count - Self.listedPoliciesMax).")
        }
        let withheldCount = try store.standby.records(.incoming).isEmpty ? 0 : withheldReplicaCount(of: region)
        if withheldCount > 0 {
            warnings.append(
                "Replicas that have no match for their KMS keys in \(region), and that a promotion makes readable "
                    + "under their previous keys: \(withheldCount).")
        }
        return warnings
    }

    /// Reads all policies, so call it off the event loop.
    package func policies(allowingLessIn standby: String, than primary: String, under rules: [StandbyRule]) throws
        -> [RegionalPolicy]
    {
        try regionalPolicies(under: rules) { $0.allowsLess(in: standby, than: primary) }
    }

    /// Reads all policies, so call it off the event loop.
    package func policies(denyingLessIn standby: String, than primary: String, under rules: [StandbyRule]) throws
        -> [RegionalPolicy]
    {
        try regionalPolicies(under: rules) { $0.deniesMore(in: primary, than: standby) }
    }

    private func withheldReplicaCount(of region: String) throws -> Int {
        var count = 0
        try store.environment.read { txn in
            try store.replicas.forEachReplication(in: txn) { row in
                if row.replication.primaryRegion == region, try store.standby.hasWithheldValues(row.resource, in: txn) {
                    count += 1
                }
            }
        }
        return count
    }

    /// Names the identity policies, and the policies of covered secrets, that `isIncluded` selects.
    /// Identities of all accounts count, since they may have access across accounts.
    ///
    /// Skips the policy that `conclave function create` generates. It always names its own region, and the finding
    /// `standby-function-role-denied` reports whether it works in the standby.
    private func regionalPolicies(under rules: [StandbyRule], where isIncluded: (Policy) -> Bool) throws
        -> [RegionalPolicy]
    {
        var policies: [RegionalPolicy] = []
        for account in try store.accounts() {
            for row in try store.identities(of: account, after: 0)?.changedRows ?? [] {
                guard let holder = RowPolicies(key: row.key, content: row.content) else { continue }
                for (label, policy) in holder.policies where isIncluded(policy) {
                    let isGenerated =
                        holder.resource.hasPrefix("role" + RotationRole.path)
                        && label == "the inline policy \(RotationRole.policyName)"
                    guard !isGenerated else { continue }
                    let subject = "arn:\(store.scope.partition):iam::\(account):\(holder.resource), \(label)"
                    policies.append(RegionalPolicy(name: "In \(subject)", subject: subject, account: account))
                }
            }
        }
        return try policies + secretPolicies(under: rules, where: isIncluded)
    }

    /// Reads the secrets only if a policy is selected, since only their rows lead from a policy to its secret's name.
    private func secretPolicies(under rules: [StandbyRule], where isIncluded: (Policy) -> Bool) throws
        -> [RegionalPolicy]
    {
        var policies: [RegionalPolicy] = []
        try store.environment.read { txn in
            var secretNumbers: Set<UInt64> = []
            try store.tables.policies.raw.forEach(in: txn) { key, _ in
                if let number = StateKeys.number(decoding: key),
                    let text = try store.open(store.tables.policies, key: key, in: txn),
                    let policy = try? Policy(stored: String(decoding: text, as: UTF8.self), for: .resource),
                    isIncluded(policy)
                {
                    secretNumbers.insert(number)
                }
                return .continue
            }
            guard !secretNumbers.isEmpty else { return }
            try store.tables.secrets.raw.forEach(in: txn) { key, _ in
                guard let record = try store.secrets.record(row: key.withUnsafeBytes { [UInt8]($0) }, in: txn),
                    secretNumbers.contains(record.number), rules.contains(where: { $0.covers(record.localResource.id) })
                else { return .continue }
                let arn = "\(store.secrets.arn(of: record))"
                policies.append(
                    RegionalPolicy(name: "The policy of \(arn)", subject: arn, account: record.account, secretARN: arn))
                return .continue
            }
        }
        return policies
    }
}

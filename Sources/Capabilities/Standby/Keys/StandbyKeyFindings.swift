internal import CommandLine
internal import KMS
package import LMDB
package import Operator
internal import ParameterStore
package import Replicas
internal import Secrets
internal import State

/// Findings about the keys of a rule's replicas.
extension StandbyKeyQueries {
    /// Bounds the cost of a status check. Further keys appear once the first ones are fixed.
    private static let examinedReplicasMax = 256
    private static let listedKeysMax = 20

    /// Names the keys and secrets behind the replicas that have failed with `result`.
    ///
    /// - Parameter rows: The keys of their rows in the table `replication`.
    package func findings(
        for result: DeliveryResult, in region: String, rows: some Sequence<[UInt8]>, _ txn: borrowing ReadTransaction
    ) throws -> [Finding] {
        guard [.keyNotFound, .keyWithoutAlias, .mixedKeys].contains(result) else { return [] }
        var resolver = StandbyKeyResolver(store: store)
        var findings: [String: Finding] = [:]
        for rowKey in rows.prefix(Self.examinedReplicasMax) where findings.count < Self.listedKeysMax {
            guard let row = try store.replicas.replicationRow(at: rowKey, in: txn) else { continue }
            for key in try resolver.keys(of: row, in: region, txn) {
                guard let finding = finding(about: key, of: row.resource, in: region) else { continue }
                findings[finding.subject] = finding
            }
        }
        return findings.values.sorted { $0.subject < $1.subject }
    }

    private func finding(about key: StandbyKey, of resource: ReplicatedResource, in region: String) -> Finding? {
        guard let name = key.name else { return nil }
        let account = resource.account
        let arn = resource.arn(in: store.scope)
        switch key.refusal {
        case nil:
            let createKey = standbyCommand(in: region, "create-key", "--policy", "file://key-policy.json")
            let createAlias = standbyCommand(in: region, "create-alias", "--alias-name", name)
            return Finding(
                StandbyFindingCode.standbyKeyMissing, subject: subject(name, of: account, in: region),
                owner: .account(account),
                text: "Region \(region) has no KMS key with the alias \(name), so what that key encrypts here waits. "
                    + "In the commands, replace STANDBY_PROFILE with your profile for that region. "
                    + "If that alias names a signing or HMAC key there, delete the alias first.",
                advice: "\(savePolicyCommand(of: name, account, for: region)) && \(standbyGuard(account)) && "
                    + "key=$(\(createKey) --query KeyMetadata.KeyId --output text) && "
                    + "\(createAlias) --target-key-id \"$key\"",
                gracePeriod: .seconds(8))
        case .keyWithoutAlias?:
            return Finding(
                StandbyFindingCode.standbyKeyUnmatched, subject: "\(arn) in \(region)", owner: .account(account),
                text: "The replica waits, because its KMS key has no alias in account \(account). A standby finds its "
                    + "own key by that alias.",
                advice:
                    "Give the key an alias with 'conclave with aws kms create-alias', or use a key of the account that has one.",
                gracePeriod: .seconds(8))
        case .mixedKeys?:
            return Finding(
                StandbyFindingCode.standbyKeyUnmatched, subject: "\(arn) in \(region)", owner: .account(account),
                text:
                    "The replica waits, because the secret's labelled versions are not all under its current KMS key.",
                advice:
                    "Repeat 'conclave with aws secretsmanager update-secret --kms-key-id' as a caller who may use both keys, "
                    + "and remove your own labels from older versions.",
                gracePeriod: .seconds(8))
        default: return nil
        }
    }

    /// Reports the standbys' keys that may allow other callers than this region's keys of the same alias.
    package func keyDifferenceFindings() throws -> [Finding] {
        try store.standby.records(.outgoing).flatMap { record -> [Finding] in
            guard let report = try store.standby.keyReport(.outgoing, of: record.region) else { return [] }
            let findings = report.differences.map { difference in
                Finding(
                    StandbyFindingCode.standbyKeyPolicyDiffers,
                    subject: subject(difference.alias, of: difference.account, in: record.region),
                    owner: .account(difference.account),
                    text: difference.text(primary: store.scope.region, standby: record.region)
                        + " After a promotion or a switch-over, callers whom only this region's key refuses can read."
                        + " In the commands, replace STANDBY_PROFILE with your profile for \(record.region).",
                    advice: advice(for: difference, in: record.region), gracePeriod: .seconds(8))
            }
            let denyFindings = report.regionalDenies.map { name in
                Finding(
                    StandbyFindingCode.standbyDenyDiffers, subject: "\(name) in \(record.region)",
                    text:
                        "The policy denies kms:Decrypt for a key in \(store.scope.region), but not for the key with the same alias in \(record.region). The Deny holds there only until a promotion.",
                    advice:
                        "Name the keys of both regions in the Deny, or use the condition key kms:ResourceAliases. Write * for the region in its other ARNs and conditions.",
                    gracePeriod: .seconds(8))
            }
            guard let last = findings.last, report.omittedCount > 0 else { return denyFindings + findings }
            return denyFindings + findings + [last.overflow(Int(clamping: report.omittedCount))]
        }
    }

    /// Reports the regions with which a standby does not evaluate the policies of the primary's keys yet.
    package func keyEnforcementFindings() throws -> [Finding] {
        try store.replicas.regions().map(\.region.name).filter(hasUnenforcedKeys).map { region in
            Finding(
                StandbyFindingCode.standbyKeyPolicyUnenforced, subject: region,
                text:
                    "Between \(store.scope.region) and \(region), the standby does not evaluate the policies, grants and "
                    + "tags of the primary's KMS keys. A caller whom only these refuse can read the replicas.",
                advice: "Finish the upgrade in both regions, and let them connect. Until then, make each change to a "
                    + "key in both regions.",
                gracePeriod: .seconds(8))
        }
    }

    private func hasUnenforcedKeys(with region: String) throws -> Bool {
        guard try store.standby.keyReport(.incoming, of: region) != nil else { return false }
        let copies = KeyCopies(store: store, region: region)
        return try sharedAccounts(with: region).contains { account in
            try store.environment.read { txn in
                if try copies.areComplete(for: account, in: txn) { return false }
                return try store.kms.aliases(of: account, in: txn).contains {
                    try store.kms.key($0.key, in: txn)?.spec == .symmetric
                }
            }
        }
    }

    private func advice(for difference: KeyDifference, in region: String) -> String {
        let findKey =
            "\(standbyGuard(difference.account)) && "
            + "key=$(\(standbyCommand(in: region, "describe-key", "--key-id", difference.alias)) "
            + "--query KeyMetadata.KeyId --output text)"
        func run(_ operation: String) -> String {
            "\(findKey) && \(standbyCommand(in: region, operation)) --key-id \"$key\""
        }
        return switch difference.comparison {
        case .enabledOnlyInStandby:
            "To use the key again, run 'conclave with aws kms enable-key' in \(store.scope.region). Otherwise disable its counterpart too. "
                + "With a key of account \(difference.account): \(run("disable-key"))"
        case .grantsDiffer:
            "Give both keys the same grants. With a key of account \(difference.account): \(run("list-grants"))"
        case .aliasesDiffer:
            "Give both keys the same aliases. With a key of account \(difference.account): \(run("list-aliases"))"
        case .tagsDiffer:
            "Give both keys the same tags. With a key of account \(difference.account): \(run("list-resource-tags"))"
        case .matches, .unusable, .policyDiffers, .policyNamesRegion:
            "\(savePolicyCommand(of: difference.alias, difference.account, for: region)) && "
                + "\(run("put-key-policy")) --policy-name default --policy file://key-policy.json"
        }
    }

    private func subject(_ alias: String, of account: AccountID, in region: String) -> String {
        ARNScope(partition: store.scope.partition, region: region).kmsARN(account: account, alias)
    }

    /// The command that saves the policy of this region's key, with the two regions' names exchanged.
    private func savePolicyCommand(of alias: String, _ account: AccountID, for region: String) -> String {
        let keyID = (try? store.kms.key(.alias(account, alias)))?.record.id.uuid ?? alias
        let getPolicy = [
            "kms", "get-key-policy", "--key-id", keyID, "--policy-name", "default", "--query", "Policy", "--output",
            "text", "--region", store.scope.region,
        ]
        let names = [store.scope.region, region].sorted { $0.count > $1.count }
        let swap = "s/\(names[0])/@REGION@/g; s/\(names[1])/\(names[0])/g; s/@REGION@/\(names[1])/g"
        return "\(AWSCommand.text(in: account, getPolicy)) | sed \(swap.asShellWord) > key-policy.json"
    }

    private func standbyCommand(in region: String, _ arguments: String...) -> String {
        AWSCommand.selecting(.standby, in: AWSCommand.text(["kms"] + arguments + ["--region", region]))
    }

    /// The standby's profile may have a key of another account than the primary's.
    private func standbyGuard(_ account: AccountID) -> String {
        AWSCommand.selecting(.standby, in: AWSCommand.accountGuard(account))
    }
}

extension StandbyKeyResolver {
    /// The keys that the resource's replica in `region` waits for.
    fileprivate mutating func keys(of row: ReplicationRow, in region: String, _ txn: borrowing ReadTransaction) throws
        -> [StandbyKey]
    {
        switch row.resource {
        case .secret(let secretKey, _):
            guard let record = try store.secrets.record(secretKey, in: txn) else { return [] }
            return [try key(of: record, in: txn)]
        case .parameter(let id, _):
            let delivered = row.replication.replicas.first { $0.region == region }?.deliveredUpToValueNumber
            var keys: [StandbyKey] = []
            for (keyID, name) in try store.parameters.missingKeys(byReplicaOf: id, deliveredUpTo: delivered, in: txn) {
                keys.append(try key(matching: keyID, named: name, for: id.account, in: txn))
            }
            return keys
        }
    }
}

extension KeyDifference {
    func text(primary: String, standby: String) -> String {
        let subject = "The KMS key \(alias) of account \(account)"
        return switch comparison {
        case .enabledOnlyInStandby: "\(subject) is enabled in \(standby), but not in \(primary)."
        case .grantsDiffer: "\(subject) has different grants in \(standby) than in \(primary)."
        case .aliasesDiffer: "\(subject) has different aliases in \(standby) than in \(primary)."
        case .tagsDiffer: "\(subject) has different tags in \(standby) than in \(primary)."
        case .policyNamesRegion: "\(subject) has a policy that treats \(primary) and \(standby) differently."
        case .matches, .unusable, .policyDiffers: "\(subject) has a different policy in \(standby) than in \(primary)."
        }
    }
}

internal import Crypto
internal import KMS
internal import Keyring
internal import LMDB
internal import ParameterStore
internal import Policies
package import Replicas
internal import Secrets
internal import State

/// Who may gain access when a replaced item is restored. The item becomes independent, so the keys and policies of its
/// former primary no longer apply, as after a promotion.
package struct ReplacedItemWarnings: Codable, Sendable {
    /// All differences between the two regions.
    package var warnings: [String]
    /// Whether the item's own keys or policy differ, or have not been compared.
    package var mayWidenAccess: Bool
}

extension StandbyKeyQueries {
    /// Reads all policies, so call it off the event loop.
    package func restoreWarnings(for secret: ReplacedSecret) throws -> ReplacedItemWarnings {
        let keys = try store.environment.read { txn in
            var keys: [KeyID?] = []
            for version in secret.record.versions {
                guard let value = try store.secrets.encryptedValue(of: version, in: txn) else { continue }
                keys.append(KeyGeneration(reference: value.keyReference)?.key)
            }
            return Set(keys.compactMap(\.self))
        }
        var ownWarnings: [String] = []
        if secret.record.areValuesWithheld {
            ownWarnings.append(
                "The secret had a KMS key in \(secret.region) without a match here, and gets its previous key.")
        }
        if let text = secret.policy,
            (try? Policy(stored: text, for: .resource))?.distinguishes(secret.region, from: store.scope.region) ?? true
        {
            ownWarnings.append("The secret's policy treats \(store.scope.region) and \(secret.region) differently.")
        }
        return ReplacedItemWarnings(
            warnings: try ownWarnings + policyWarnings(for: secret.region),
            mayWidenAccess: try !ownWarnings.isEmpty || mayDiffer(keys, in: secret.region))
    }

    package func restoreWarnings(for replaced: ReplacedParameter) throws -> ReplacedItemWarnings {
        ReplacedItemWarnings(
            warnings: try policyWarnings(for: replaced.region),
            mayWidenAccess: try mayDiffer(store.parameters.customerKeys(of: replaced.parameter), in: replaced.region))
    }

    /// A report lists only the differences that it has looked for, so a key that it has not compared may differ too.
    private func mayDiffer(_ keys: Set<KeyID>, in region: String) throws -> Bool {
        guard !keys.isEmpty else { return false }
        guard let rules = try store.standby.records(.incoming).first(where: { $0.region == region })?.rules,
            let report = try store.standby.keyReport(.incoming, of: region),
            report.rulesDigest == KeyReport.digest(of: rules), report.omittedCount == 0, report.regionalDenies.isEmpty
        else { return true }
        return try keys.contains { key in
            guard rules.covers(key.account), let aliases = try aliasesByKey(of: key.account)[key] else { return true }
            return try report.differences.contains { $0.account == key.account && aliases.contains($0.alias) }
                || !aliases.allSatisfy { try hasAlias($0, of: key.account, in: region) }
        }
    }

    private func hasAlias(_ alias: String, of account: AccountID, in region: String) throws -> Bool {
        guard let target = try RemoteKeyReader(store: store).target(ofAlias: alias, of: account, in: region) else {
            return false
        }
        return try store.environment.read { txn in
            try KeyCopies(store: store, region: region).copy(ofKey: target.keyID, of: account, in: txn)?.aliases
                .contains(alias) == true
        }
    }
}

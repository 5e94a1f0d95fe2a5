internal import Identities
internal import Policies
internal import State

/// Finds the identity policies whose Deny of `kms:Decrypt` would not hold after a promotion. It caches the policies
/// with such a Deny, so that a later scan parses only the rows that have changed.
///
/// Until a promotion, a Deny on the primary's key also holds for the replica, by the key's ID or any of its aliases.
/// While that key is unknown, any Deny of `kms:Decrypt` holds.
struct DecryptDenyScanner: Sendable {
    /// The aliases that exist in both regions, by each region's key ID.
    struct MatchedKeys: Sendable {
        var primaryAliases: [String: [String]] = [:]
        var standbyAliases: [String: [String]] = [:]
    }

    private struct AccountPolicies: Sendable {
        var revision: UInt64 = 0
        var policiesByRow: [[UInt8]: [(name: String, policy: Policy)]] = [:]
    }

    private var accounts: [AccountID: AccountPolicies] = [:]

    /// Returns the policies' names in order. Call it off the event loop.
    mutating func regionalDenies(in store: StateStore, standby: String, keys: MatchedKeys) throws -> [String] {
        guard !keys.primaryAliases.isEmpty else { return [] }
        var names: [String] = []
        for account in try store.standbyKeys.sharedAccounts(with: standby) {
            for (name, policy) in try refresh(account, from: store).policiesByRow.values.joined() {
                let isRegional = policy.deniesDecrypt(in: store.scope.region, butNotIn: standby) { region, keyID in
                    (region == standby ? keys.standbyAliases : keys.primaryAliases)[keyID] ?? []
                }
                if isRegional { names.append(name) }
            }
        }
        return names.sorted()
    }

    private mutating func refresh(_ account: AccountID, from store: StateStore) throws -> AccountPolicies {
        var cached = accounts[account] ?? AccountPolicies()
        guard let rows = try store.identities(of: account, after: cached.revision), rows.revision != cached.revision
        else { return cached }
        cached.revision = rows.revision
        cached.policiesByRow = cached.policiesByRow.filter { rows.keys.contains($0.key) }
        for row in rows.changedRows {
            guard let holder = RowPolicies(key: row.key, content: row.content) else { continue }
            let arn = "arn:\(store.scope.partition):iam::\(account):\(holder.resource)"
            let policies = holder.policies.filter { $0.policy.hasDecryptDeny }.map {
                (name: "\(arn), \($0.words)", policy: $0.policy)
            }
            cached.policiesByRow[row.key] = policies.isEmpty ? nil : policies
        }
        accounts[account] = cached
        return cached
    }
}

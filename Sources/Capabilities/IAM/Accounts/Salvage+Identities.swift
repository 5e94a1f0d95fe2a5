internal import ByteCodec
internal import Identities
internal import LMDB
internal import State

extension Salvage {
    /// Disables every identity that has lost a policy, a group or a boundary, and disables an account that may have
    /// been disabled before.
    func salvageIdentities() throws {
        let table = store.tables.identities
        let lost = lost(store.tables.identities)
        if !lost.isEmpty, lost.keys.isEmpty {
            report("users, groups, roles and policies", "some of unknown names may be lost")
        }
        for account in try store.accounts() {
            let prefix = StateKeys.account(account).array
            for key in lost.keys.filter({ $0.starts(with: prefix) }).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                guard let name = AccountIdentities.describe(rowKey: Array(key.dropFirst(prefix.count))) else {
                    continue
                }
                report("\(name) of account \(account)", "is lost")
            }
            guard let rows = try store.identities(of: account, after: 0) else { continue }
            var identities = AccountIdentities(account: account.description, partition: store.scope.partition)
            for row in rows.changed { try identities.load(key: row.key, content: row.content) }
            for arn in identities.disableIncompleteIdentities() {
                let remedy = "check its rights, then delete its inline policy \(AccountIdentities.lockPolicyName)"
                report(arn, "has lost a policy, a group or its boundary, and is disabled; \(remedy)")
            }
            if !rows.keys.contains(AccountIdentities.settingsRowKey),
                lost.mayInclude(prefix + AccountIdentities.settingsRowKey)
            {
                identities.setDisabled(true)
                report(
                    "account \(account)",
                    "may have been closed, and is closed now; to open it: conclave account enable \(account)")
            }
            let changes = identities.takeChanges()
            try store.environment.write { txn in
                for case (let key, let content?) in changes { try seal(content, in: table, key: prefix + key, &txn) }
            }
        }
    }
}

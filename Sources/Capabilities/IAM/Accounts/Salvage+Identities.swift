internal import ByteCodec
internal import Identities
internal import LMDB
internal import State

extension Salvage {
    /// Disables every identity that has lost a policy, a group or a boundary. Also disables an account whose settings
    /// row may be lost, since that row may have marked it as disabled.
    func salvageIdentities() throws {
        let table = store.tables.identities
        let lostRows = missingRows(store.tables.identities)
        if !lostRows.isEmpty, lostRows.keys.isEmpty {
            reportLoss("users, groups, roles and policies", "some of unknown names may be lost")
        }
        for account in try store.accounts() {
            let prefix = StateKeys.account(account).array
            for key in lostRows.keys.filter({ $0.starts(with: prefix) }).sorted(by: { $0.lexicographicallyPrecedes($1) }
            ) {
                guard let name = AccountIdentities.describe(rowKey: Array(key.dropFirst(prefix.count))) else {
                    continue
                }
                reportLoss("\(name) of account \(account)", "is lost")
            }
            guard let rows = try store.identities(of: account, after: 0) else { continue }
            var identities = AccountIdentities(account: account.description, partition: store.scope.partition)
            for row in rows.changedRows { try identities.load(key: row.key, content: row.content) }
            for arn in identities.disableIncompleteIdentities() {
                let remedy = "check its rights, then delete its inline policy \(AccountIdentities.disablingPolicyName)"
                reportLoss(arn, "has lost a policy, a group or its boundary, and is disabled; \(remedy)")
            }
            if !rows.keys.contains(AccountIdentities.settingsRowKey),
                lostRows.mayInclude(prefix + AccountIdentities.settingsRowKey)
            {
                identities.setDisabled(true)
                reportLoss(
                    "account \(account)",
                    "may have been closed, and is closed now; to open it: conclave operator account enable \(account)")
            }
            let changes = identities.takeChanges()
            try store.environment.write { txn in
                for case (let key, let content?) in changes { try seal(content, in: table, key: prefix + key, &txn) }
            }
        }
    }
}

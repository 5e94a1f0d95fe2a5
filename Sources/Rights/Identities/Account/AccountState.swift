/// Disabling an account. AWS's IAM has no such call; here it is an operator action.
extension AccountIdentities {
    /// Whether the account is disabled. If so, all its keys and sessions are rejected, including the root's.
    package var isDisabled: Bool { settingsRecord.isDisabled ?? false }

    package mutating func setDisabled(_ isDisabled: Bool) {
        guard isDisabled != self.isDisabled else { return }
        updateSettingsRecord { $0.isDisabled = isDisabled ? true : nil }
    }

    var settingsRecord: AccountSettingsRecord {
        accountSettings[AccountSettingsRecord.sortKey] ?? AccountSettingsRecord()
    }

    mutating func updateSettingsRecord(_ change: (inout AccountSettingsRecord) -> Void) {
        var record = settingsRecord
        change(&record)
        put(record)
    }
}

/// Whether anybody of the account may call. AWS has no such call of IAM: here the operator decides.
extension AccountIdentities {
    /// Whether the account is closed. Then none of its keys and sessions counts, that of the root included.
    package var isDisabled: Bool { ownRecord.isDisabled ?? false }

    package mutating func setDisabled(_ isDisabled: Bool) {
        guard isDisabled != self.isDisabled else { return }
        changeOwnRecord { $0.isDisabled = isDisabled ? true : nil }
    }

    var ownRecord: AccountRecord { accounts[AccountRecord.place] ?? AccountRecord() }

    mutating func changeOwnRecord(_ change: (inout AccountRecord) -> Void) {
        var record = ownRecord
        change(&record)
        put(record)
    }
}

/// The account alias (iam-api.md section 9).
extension AccountIdentities {
    package var alias: String? { settingsRecord.alias }

    /// Sets the alias, replacing any existing one.
    package mutating func createAlias(_ alias: String) throws(IdentityFailure) {
        guard alias != self.alias,
            try otherAccounts?.all().contains(where: { $0.alias == alias && $0.account != account }) != true
        else {
            throw .alreadyExists("The account alias \(alias) already exists.")
        }
        updateSettingsRecord { $0.alias = alias }
    }

    package mutating func deleteAlias(_ alias: String) throws(IdentityFailure) {
        guard alias == self.alias else { throw .notFound("The account alias \(alias) cannot be found.") }
        updateSettingsRecord { $0.alias = nil }
    }
}

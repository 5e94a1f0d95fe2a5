/// The account's other name (iam-api.md section 9).
extension AccountIdentities {
    package var alias: String? { ownRecord.alias }

    /// Takes the place of another alias.
    package mutating func createAlias(_ alias: String) throws(IdentityFailure) {
        guard alias != self.alias, try others?.all().contains(where: { $0.alias == alias && $0.account != account }) != true else {
            throw .taken("The account alias \(alias) already exists.")
        }
        changeOwnRecord { $0.alias = alias }
    }

    package mutating func deleteAlias(_ alias: String) throws(IdentityFailure) {
        guard alias == self.alias else { throw .missing("The account alias \(alias) cannot be found.") }
        changeOwnRecord { $0.alias = nil }
    }
}

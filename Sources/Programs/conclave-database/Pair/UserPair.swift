/// The two alternating users, read and modified through an administrator's session.
protocol UserPair {
    /// Reads both accounts.
    func compare() throws(Failure) -> UserComparison

    /// Runs the statement for the other user.
    func apply(_ change: AccountTrait.Change) throws(Failure)
}

extension UserPair {
    /// The accounts are compared again after each pass, since one statement can undo another: a REVOKE on a table also
    /// revokes the privileges on its columns.
    private static var passesMax: Int { 4 }

    /// Makes the other user match the current one, or fails and names the difference. Returns warnings for the
    /// operator.
    func align() throws(Failure) -> [String] {
        var comparison = try compare()
        try comparison.checkCanAlign()
        let warnings = comparison.warnings
        for _ in 0..<Self.passesMax where !comparison.isMatching {
            if comparison.extraTraits.isEmpty {
                for trait in comparison.missingTraits { try apply(trait.addStatement, about: trait) }
            } else {
                for trait in comparison.extraTraits { try apply(trait.removeStatement, about: trait) }
            }
            comparison = try compare()
        }
        try comparison.checkMatching()
        return warnings
    }

    private func apply(_ change: AccountTrait.Change?, about trait: AccountTrait) throws(Failure) {
        guard let change else { return }
        do throws(Failure) {
            try apply(change)
        } catch {
            throw error.annotated(trait)
        }
    }
}

extension Failure {
    /// Adds the trait that still differs to a refusal from the server.
    func annotated(_ trait: AccountTrait) -> Failure {
        stage == .permissions ? Failure(.permissions, "the two users differ in \(trait.name), and \(reason)") : self
    }
}

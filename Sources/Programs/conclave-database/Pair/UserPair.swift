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

    /// Makes the other user match the current one, or fails and names the difference. Returns notes for the operator.
    func align() throws(Failure) -> [String] {
        var comparison = try compare()
        try comparison.checkCanAlign()
        let notes = comparison.notes
        for _ in 0..<Self.passesMax where !comparison.isMatching {
            if comparison.extra.isEmpty {
                for trait in comparison.missing { try apply(trait.add, about: trait) }
            } else {
                for trait in comparison.extra { try apply(trait.remove, about: trait) }
            }
            comparison = try compare()
        }
        try comparison.checkMatching()
        return notes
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
        stage == .rights ? Failure(.rights, "the two users differ in \(trait.subject), and \(reason)") : self
    }
}

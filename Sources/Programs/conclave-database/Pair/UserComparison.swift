/// The two alternating users.
struct UserNames {
    let current: String
    /// The user that gets the next password.
    let other: String
    /// Whether `other` is the manually created user and `current` is its clone.
    let otherIsOriginal: Bool
}

/// How the other user differs from the current one, and whether a rotation may remove the differences. Does no I/O.
struct UserComparison {
    let names: UserNames
    /// Traits of the current user that the other user does not have, or has with a different value.
    var missingTraits: [AccountTrait]
    /// Traits that only the other user has.
    var extraTraits: [AccountTrait]
    /// The subset of `missingTraits` that the other user has with a different value.
    private let overwrittenTraits: [AccountTrait]

    init(_ names: UserNames, current: [AccountTrait], other: [AccountTrait]) {
        let currentTraitNames = Set(current.map(\.name))
        let otherTraitsByName = Dictionary(other.map { ($0.name, $0) }) { first, _ in first }
        self.names = names
        missingTraits = current.filter { trait in
            otherTraitsByName[trait.name].map { trait.statementHoldsValue && $0.addStatement != trait.addStatement }
                ?? true
        }
        extraTraits = other.filter {
            !currentTraitNames.contains($0.name) && $0.includedIn.map(currentTraitNames.contains) != true
        }
        overwrittenTraits = missingTraits.filter { otherTraitsByName[$0.name] != nil }
    }

    var isMatching: Bool { missingTraits.isEmpty && extraTraits.isEmpty }

    /// Fails if the other user cannot be made to match the current one.
    ///
    /// Nothing is ever removed from the original user. A trait that only the original has may have been revoked from
    /// the clone, or granted to the original while the clone was active, and only an operator knows which.
    func checkCanAlign() throws(Failure) {
        let unremovable = extraTraits.filter { names.otherIsOriginal || $0.removeStatement == nil }
        guard unremovable.isEmpty else { throw failure(only: names.other, has: unremovable) }
        let ungrantable = missingTraits.filter { $0.addStatement == nil }
        guard ungrantable.isEmpty else { throw failure(only: names.current, has: ungrantable) }
    }

    /// Fails unless the two users match.
    func checkMatching() throws(Failure) {
        guard extraTraits.isEmpty else { throw failure(only: names.other, has: extraTraits) }
        guard missingTraits.isEmpty else { throw failure(only: names.current, has: missingTraits) }
    }

    /// Warnings about the traits that a rotation removes from the other user or overwrites.
    var warnings: [String] {
        (extraTraits.isEmpty
            ? [] : ["the rotation removes from '\(names.other)' what '\(names.current)' lacks: \(extraTraits.summary)"])
            + (overwrittenTraits.isEmpty
                ? []
                : [
                    "the rotation gives '\(names.other)' the value that '\(names.current)' has for \(overwrittenTraits.summary)"
                ])
    }

    private func failure(only user: String, has traits: [AccountTrait]) -> Failure {
        Failure(
            .userComparison,
            "only '\(user)' has \(traits.summary). Make '\(names.current)' and '\(names.other)' alike in that")
    }
}

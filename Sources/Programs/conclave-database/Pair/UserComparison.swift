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
    var missing: [AccountTrait]
    /// Traits that only the other user has.
    var extra: [AccountTrait]
    /// The subset of `missing` that the other user has with a different value.
    private let replaced: [AccountTrait]

    init(_ names: UserNames, current: [AccountTrait], other: [AccountTrait]) {
        let wanted = Set(current.map(\.subject))
        let held = Dictionary(other.map { ($0.subject, $0) }) { first, _ in first }
        self.names = names
        missing = current.filter { trait in held[trait.subject].map { trait.hasValue && $0.add != trait.add } ?? true }
        extra = other.filter { !wanted.contains($0.subject) && $0.includedIn.map(wanted.contains) != true }
        replaced = missing.filter { held[$0.subject] != nil }
    }

    var isMatching: Bool { missing.isEmpty && extra.isEmpty }

    /// Fails if the other user cannot be made to match the current one.
    ///
    /// Nothing is ever removed from the original user. A trait that only the original has may have been revoked from
    /// the clone, or granted to the original while the clone was active, and only an operator knows which.
    func checkCanAlign() throws(Failure) {
        let unremovable = extra.filter { names.otherIsOriginal || $0.remove == nil }
        guard unremovable.isEmpty else { throw failure(only: names.other, has: unremovable) }
        let ungrantable = missing.filter { $0.add == nil }
        guard ungrantable.isEmpty else { throw failure(only: names.current, has: ungrantable) }
    }

    /// Fails unless the two users match.
    func checkMatching() throws(Failure) {
        guard extra.isEmpty else { throw failure(only: names.other, has: extra) }
        guard missing.isEmpty else { throw failure(only: names.current, has: missing) }
    }

    /// Notes on the traits that a rotation removes from the other user or overwrites.
    var notes: [String] {
        (extra.isEmpty
            ? [] : ["the rotation removes from '\(names.other)' what '\(names.current)' lacks: \(extra.summary)"])
            + (replaced.isEmpty
                ? []
                : ["the rotation gives '\(names.other)' the value that '\(names.current)' has for \(replaced.summary)"])
    }

    private func failure(only user: String, has traits: [AccountTrait]) -> Failure {
        Failure(
            .users, "only '\(user)' has \(traits.summary). Make '\(names.current)' and '\(names.other)' alike in that")
    }
}

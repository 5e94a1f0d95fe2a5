internal import Rotation
internal import RotationClient
internal import Secrets

/// What the node remembers of a version that a program holds. It outlasts the version, which may be pruned or deleted
/// while the program runs.
struct HeldValue: Sendable {
    /// A secret's name, or `ssm:` and a parameter's name.
    let name: String
    /// Nil if the node has never been able to read the version.
    var filter: ValueFilter?
}

extension ExposureQueries {
    /// Returns nil if the version is gone, or cannot be read. A secret that is scheduled for deletion still has it.
    func value(of version: Hold.Version, named name: String) -> CurrentValue? {
        guard let history = try? valueHistory(of: version.arn),
            let value = history.versions.first(where: { $0.id == version.id })?.value
        else { return nil }
        return CurrentValue(name: name, arn: version.arn, value: value)
    }
}

extension KnownLogins {
    /// Returns the ages of this secret's logins that a held version has.
    ///
    /// - Parameter isRelated: Whether a version of which nothing is known must be taken for a login that works.
    func ages(
        in held: HeldValue, _ version: Hold.Version, isRelated: Bool, _ queries: ExposureQueries,
        siblings: (CurrentValue) -> NamedValues
    ) -> [PasswordCopy.Age] {
        guard let filter = held.filter else { return isRelated ? [.current, .previous] : [] }
        let candidates = searches.filter { filter.mayContain(anyOf: ValueFilter.Query([$0.password])) }
        // The secret's own version gets here if it has an earlier form. Under the secret's name, it would be no copy.
        let name = held.name == searches.first?.owner ? held.name + "#" : held.name
        guard !candidates.isEmpty, let value = queries.value(of: version, named: name) else {
            return candidates.map(\.age)
        }
        let fields = value.fields
        return candidates.flatMap { $0.copies(in: value, fields: fields) { siblings(value) } }.filter(\.isCertain)
            .map(\.age)
    }
}

package import State

/// What secrets add to the replicated state.
package enum SecretsState {
    /// - Parameter followers: Their order feeds the state hash.
    package static func description(followers: [any SecretFollower]) -> StateDescription {
        StateDescription(
            commands: [SecretCommand.self], answers: [SecretAnswer.self], refusals: [SecretFailure.self],
            tables: [.secrets, .values, .policies, .listing, .deletions, .versions, .dated, .removals], migrations: [versionsApart],
            context: SecretFollowers(followers), salvage: { try $0.salvageSecrets() },
            overdue: { try $0.dueDeletions(by: $1, limit: $2).map { OverdueDeletion(.secret, arn: "\($0)") } })
    }

    /// Versions without labels get rows of their own.
    static let versionsApart = Migration(level: .v0_3, table: TableDescription.secrets.name) { key, transition, txn in
        try transition.moveVersions(ofSecretAt: key, in: &txn)
    }
}

extension StateTables {
    var secrets: StateTable { self[.secrets] }
    package var values: StateTable { self[.values] }
    package var policies: StateTable { self[.policies] }
    var listing: StateTable { self[.listing] }
    var deletions: StateTable { self[.deletions] }
    var versions: StateTable { self[.versions] }
    var dated: StateTable { self[.dated] }
    var removals: StateTable { self[.removals] }
}

extension TableDescription {
    /// Account and name -> sealed ``SecretRecord``.
    static let secrets = TableDescription("secrets", place: 0, sweep: .secretsWithDataKeys, verify: { try $0.openAllValues() })
    /// Value number -> wrapped data key and ciphertext. Appended; the ciphertext never changes. Verified with its secret.
    static let values = TableDescription("values", place: 1, sweep: .valuesLeftBehind, verify: nil, isSealed: false, isMirrored: false)
    /// Secret number -> sealed text of the resource policy, apart from the record so that reads of values do not decrypt it.
    package static let policies = TableDescription("policies", place: 2, sweep: .sealed(.policies), verify: nil)
    /// Account, sort order, sort key -> secret: what `ListSecrets` walks over. See ``ListKey``.
    static let listing = TableDescription("listing", place: 3, sweep: nil, verify: { try $0.checkListing() }, isMirrored: false)
    /// Deletion date, secret number -> secret: what is due.
    static let deletions = TableDescription("deletions", place: 4, sweep: nil, verify: nil)
    /// Row number -> sealed ``SecretVersion``, of the versions without labels. See ``VersionRow``.
    static let versions = TableDescription("versions", place: 12, sweep: .sealed(.versions, letsReadsPass: true), verify: nil, isMirrored: false)
    /// Account and name -> 1, of the secrets that have an ``Expiry`` or its tag. The dates are in the sealed records. See ``ExpiryGroup``.
    static let dated = TableDescription("dated", place: 25, sweep: nil, verify: nil)
    /// Account -> sealed ``Removals``; account, log index, secret number -> sealed ``ChangedSecret``: what watchers are told of removed secrets.
    static let removals = TableDescription("removals", place: 27, sweep: .sealed(.removals), verify: nil)
}

extension SweptTable {
    static let policies = SweptTable(rawValue: 13)
    static let secrets = SweptTable(rawValue: 16)
    static let versions = SweptTable(rawValue: 17)
    static let values = SweptTable(rawValue: 18)
    static let removals = SweptTable(rawValue: 20)
}

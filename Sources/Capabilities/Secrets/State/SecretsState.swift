package import State

/// The commands and tables that secrets add to the replicated state.
package enum SecretsState {
    /// - Parameter observers: Their order affects the state hash.
    package static func description(observers: [any SecretObserver]) -> StateDescription {
        StateDescription(
            commands: [SecretCommand.self], answers: [SecretAnswer.self], refusals: [SecretFailure.self],
            tables: [.secrets, .values, .policies, .listing, .deletions, .versions, .dated, .removals],
            migrations: [versionRowsMigration],
            context: SecretObserverList(observers), salvage: { try $0.salvageSecrets() },
            listOverdueDeletions: {
                try $0.secrets.dueDeletions(by: $1, limit: $2).map { OverdueDeletion(.secret, arn: "\($0)") }
            })
    }

    /// Moves unlabelled versions into their own rows.
    static let versionRowsMigration = Migration(level: .v0_3, table: TableDescription.secrets.name) {
        key, transition, txn in
        try transition.migrateVersions(ofSecretAt: key, in: &txn)
    }
}

extension StateTables {
    package var secrets: StateTable { self[.secrets] }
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
    package static let secrets = TableDescription(
        "secrets", snapshotOrder: 0, sweep: .secretsWithDataKeys, verify: { try $0.secrets.verifyAllValues() })
    /// Value number -> wrapped data key and ciphertext. Rows are appended, and the ciphertext never changes. Verified
    /// together with its secret.
    static let values = TableDescription(
        "values", snapshotOrder: 1, sweep: .verifyValuesRewrapped, verify: nil, isSealed: false, hasRowChecksums: false)
    /// Secret number -> sealed text of the resource policy. Separate from the record, so that reading a value does not
    /// decrypt it.
    package static let policies = TableDescription("policies", snapshotOrder: 2, sweep: .sealed(.policies), verify: nil)
    /// Account, sort order, sort key -> secret: the index that `ListSecrets` scans. See ``ListKey``.
    static let listing = TableDescription(
        "listing", snapshotOrder: 3, sweep: nil, verify: { try $0.secrets.checkListing() }, hasRowChecksums: false)
    /// Deletion date, secret number -> secret: the index of scheduled deletions.
    static let deletions = TableDescription("deletions", snapshotOrder: 4, sweep: nil, verify: nil)
    /// Row number -> sealed ``SecretVersion``, for unlabelled versions. See ``VersionRow``.
    static let versions = TableDescription(
        "versions", snapshotOrder: 12, sweep: .sealed(.versions, allowsConcurrentReads: true), verify: nil,
        hasRowChecksums: false)
    /// Account and name -> 1, for secrets that have an ``Expiry`` or the expiry tag. The dates themselves are in the
    /// sealed records. See ``ExpiryGroup``.
    static let dated = TableDescription("dated", snapshotOrder: 25, sweep: nil, verify: nil)
    /// Account -> sealed ``RemovalsHeader``; account, log index, secret number -> sealed ``ChangedSecret``: tombstones
    /// of removed secrets, for watchers.
    static let removals = TableDescription("removals", snapshotOrder: 27, sweep: .sealed(.removals), verify: nil)
}

extension SweptTable {
    static let policies = SweptTable(rawValue: 13)
    static let secrets = SweptTable(rawValue: 16)
    static let versions = SweptTable(rawValue: 17)
    static let values = SweptTable(rawValue: 18)
    static let removals = SweptTable(rawValue: 20)
}

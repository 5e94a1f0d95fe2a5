internal import Policies

/// The complete IAM state of one account, as a value that is built from the account's rows and tracks which rows have
/// changed.
///
/// Each IAM operation is a method of this type, grouped by topic in the neighbouring files. A method that throws has
/// changed nothing. The caller supplies the time and new IDs. Policy documents are stored and returned byte for byte.
package struct AccountIdentities: Sendable {
    /// The 12-digit account ID.
    package let account: String
    package let partition: String
    /// The cluster's other accounts; nil if this account is used in isolation.
    private(set) var otherAccounts: (any OtherAccounts)?

    // Modify these tables only through `put` and `remove`, which keep the derived state consistent.
    var accountSettings = Table<AccountSettingsRecord>()
    var users = Table<UserRecord>()
    var groups = Table<GroupRecord>()
    var roles = Table<RoleRecord>()
    var policies = Table<PolicyRecord>()
    var instanceProfiles = Table<InstanceProfileRecord>()
    var openIDProviders = Table<OpenIDProviderRecord>()
    var providerKeys = Table<ProviderKeysRecord>()
    var lastUses = Table<LastUseRecord>()
    var grants = Table<GrantRecord>()
    var grantRevocations = Table<GrantRevocation>()

    /// The number of records that hold each reference.
    private var referenceCounts = ShardedDictionary<RecordReference, Int>()
    private(set) var dirtyKeys: Set<RowKey> = []
    /// The compiled policies of this state. Copies share the cache until one of them changes.
    private(set) var policyCache = CompiledPolicyCache<CallerPolicies>()
    private(set) var grantCache = CompiledPolicyCache<PersonGrants>()
    private(set) var tagRestrictionCache = CompiledPolicyCache<TagRestrictions>()

    /// - Parameter account: The 12-digit account ID.
    package init(account: String, partition: String, otherAccounts: (any OtherAccounts)? = nil) {
        self.account = account
        self.partition = partition
        self.otherAccounts = otherAccounts
    }

    /// A copy for use within one request, which may list many roles. It loads the list of other accounts at most once.
    package var cachingOtherAccounts: AccountIdentities {
        var copy = self
        copy.otherAccounts = otherAccounts.map { CachedOtherAccounts($0) }
        return copy
    }

    // MARK: Records

    /// Inserts a record, replacing any record with the same key or the same ID; the latter may have had another name.
    mutating func put<Record: IdentityRecord>(_ record: Record) {
        let existingRecord =
            record.lookupIDs.first.flatMap { self[keyPath: Record.table][id: $0] }
            ?? self[keyPath: Record.table][record.sortKey]
        guard record != existingRecord else { return }
        if let existingRecord, existingRecord.sortKey != record.sortKey { remove(existingRecord) }
        install(record, byteCount: RowCoding.encode(record).count)
        dirtyKeys.insert(RowKey(record))
    }

    mutating func remove<Record: IdentityRecord>(_ record: Record) {
        uninstall(Record.self, at: record.sortKey)
        dirtyKeys.insert(RowKey(record))
    }

    /// Whether any record holds this reference.
    func isReferenced(_ reference: RecordReference) -> Bool { referenceCounts[reference] != nil }

    func referenceCount(_ reference: RecordReference) -> Int { referenceCounts[reference] ?? 0 }

    /// Stores a record and updates the derived state, without marking its row as changed.
    private mutating func install<Record: IdentityRecord>(_ record: Record, byteCount: Int) {
        adjustReferenceCounts(self[keyPath: Record.table][record.sortKey]?.references ?? [], by: -1)
        self[keyPath: Record.table].put(record, byteCount: byteCount + record.reservedByteCount)
        adjustReferenceCounts(record.references, by: 1)
        if Record.kind.affectsAuthorization { resetPolicyCaches() }
    }

    /// Drops a record and updates the derived state, without marking its row as changed.
    private mutating func uninstall<Record: IdentityRecord>(_ type: Record.Type, at sortKey: SortKey) {
        adjustReferenceCounts(self[keyPath: Record.table][sortKey]?.references ?? [], by: -1)
        self[keyPath: Record.table].remove(at: sortKey)
        if Record.kind.affectsAuthorization { resetPolicyCaches() }
    }

    private mutating func resetPolicyCaches() {
        policyCache = CompiledPolicyCache()
        grantCache = CompiledPolicyCache()
        tagRestrictionCache = CompiledPolicyCache()
    }

    private mutating func adjustReferenceCounts(_ references: [RecordReference], by difference: Int) {
        for reference in references {
            let count = (referenceCounts[reference] ?? 0) + difference
            referenceCounts[reference] = count == 0 ? nil : count
        }
    }

    // MARK: Size

    /// The account's total size, all of which every node keeps in memory.
    private var byteCount: Int {
        accountSettings.byteCount + users.byteCount + groups.byteCount + roles.byteCount + policies.byteCount
            + instanceProfiles.byteCount
            + openIDProviders.byteCount + providerKeys.byteCount + lastUses.byteCount + grants.byteCount
            + grantRevocations.byteCount
    }

    /// Rejects a change that grows the account beyond its size quota.
    ///
    /// - Parameter old: The account before the change.
    package func checkGrowth(since old: AccountIdentities, quota: Quota = .accountSize) throws(IdentityFailure) {
        guard byteCount <= max(quota.max, old.byteCount) else { throw quota.exceededError }
    }

    // MARK: Rows

    /// Loads a stored row. Ignores rows of a kind that a later release added.
    ///
    /// - Throws: ``UnreadableRow`` if the row is corrupt.
    package mutating func load(key: [UInt8], content: [UInt8]) throws(UnreadableRow) {
        guard let key = RowKey(key) else { return }
        try load(key.kind.recordType, key, content)
    }

    /// Drops a row that was deleted from storage.
    package mutating func unload(key: [UInt8]) {
        guard let key = RowKey(key) else { return }
        uninstall(key.kind.recordType, at: key.sortKey)
    }

    /// Returns the rows changed since the last call, in key order. Deleted rows have nil content.
    package mutating func takeChanges() -> [(key: [UInt8], content: [UInt8]?)] {
        defer { dirtyKeys = [] }
        return dirtyKeys.sorted().map { ($0.bytes, content(of: $0.kind.recordType, at: $0.sortKey)) }
    }

    private mutating func load<Record: IdentityRecord>(_ type: Record.Type, _ key: RowKey, _ content: [UInt8])
        throws(UnreadableRow)
    {
        guard let record = RowCoding.decode(type, content), record.sortKey == key.sortKey else {
            throw UnreadableRow(key: key.bytes)
        }
        install(record, byteCount: content.count)
    }

    private func content<Record: IdentityRecord>(of type: Record.Type, at sortKey: SortKey) -> [UInt8]? {
        self[keyPath: Record.table][sortKey].map { RowCoding.encode($0) }
    }
}

internal import ByteCodec
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State

/// A ``ValueFilter`` for each current or held value of one account, and the last search for each login that rotates. A change
/// costs one decryption, and repeats only the searches that it can affect.
struct AccountValues: Sendable {
    /// The last search for one rotating login.
    struct Search: Sendable {
        var use = LoginUse()
        /// Nil if there was no shape to search with.
        var owner: SecretARN?
        var isEnabled = false
        /// See ``RotatingLogin/dueAt``.
        var dueAt: Timestamp?
        fileprivate var query = ValueFilter.Query([])
        /// The names and folders from which the result was read.
        fileprivate var sources: Set<Substring> = []
    }

    private struct Entry {
        let name: String
        /// Nil if the value cannot be decrypted.
        var filter: ValueFilter?
        /// Nil for a parameter.
        var secretNumber: UInt64?
    }

    /// How often the values that could not be decrypted are tried again, since their rows need not change.
    private static let rereadInterval = Duration.seconds(60)

    private let store: StateStore
    private var entries: [CurrentValue.Row: Entry] = [:]
    private var heldValues: [Hold.Version: HeldValue] = [:]
    private var rowsBySecretNumber: [UInt64: CurrentValue.Row] = [:]
    /// The secrets with a function of any kind, which a change of that function may turn into logins.
    private var rotatedRows: Set<CurrentValue.Row> = []
    private var changedRows: Set<CurrentValue.Row> = []
    private var unreadRows: Set<CurrentValue.Row> = []
    private var rereadAt = ContinuousClock.now + rereadInterval
    private(set) var searches: [CurrentValue.Row: Search] = [:]
    private var outdatedSearches: Set<CurrentValue.Row> = []

    /// Lists the account's rows. ``catchUp(until:)`` reads them.
    init(of account: AccountID, in store: StateStore) throws {
        self.store = store
        for (isParameter, table) in [(false, store.tables.secrets), (true, store.tables[.parameters])] {
            try store.exposure.forEachRowKey(of: table, prefix: StateKeys.account(account).array) {
                changedRows.insert(CurrentValue.Row(isParameter: isParameter, key: $0))
            }
        }
    }

    mutating func noteChange(of row: CurrentValue.Row) { changedRows.insert(row) }

    /// - Parameter numbers: The numbers of the secrets; nil if any rotation or function may have changed.
    mutating func noteChangedRotations(of numbers: [UInt64]?) {
        changedRows.formUnion(numbers.map { Set($0.compactMap { rowsBySecretNumber[$0] }) } ?? rotatedRows)
    }

    /// Reads the versions that are newly held. Each is decrypted once, unless its parameter changes, since one that is
    /// created again uses the same numbers.
    ///
    /// - Parameter versions: With the name of each one's secret or parameter.
    mutating func noteHeld(_ versions: [Hold.Version: String], isComplete: Bool) {
        if isComplete { heldValues = heldValues.filter { versions[$0.key] != nil } }
        for (version, name) in versions {
            // This node may not have applied a version yet, so an unread one is tried again after a change.
            let known = heldValues[version]
            let parameter = ParameterID(arn: version.arn).flatMap { WatchedParameters.key(of: $0.resource) }
            guard
                known == nil || known?.filter == nil && (!changedRows.isEmpty || rereadAt <= .now)
                    || parameter.map({ changedRows.contains(CurrentValue.Row(isParameter: true, key: $0)) }) == true
            else { continue }
            let filter = store.exposure.value(of: version, named: name)?.filter ?? known?.filter
            heldValues[version] = HeldValue(name: name, filter: filter)
            guard filter != nil || known == nil else { continue }
            for (owner, search) in searches
            where search.owner?.name.rawValue == name || search.use.heldVersions[version] != nil
                || filter?.mayContain(anyOf: search.query) != false
            {
                outdatedSearches.insert(owner)
            }
        }
    }

    /// Reads the changed rows. What is left at the deadline waits for the next call.
    mutating func catchUp(until deadline: ContinuousClock.Instant? = nil) {
        if rereadAt <= .now {
            changedRows.formUnion(unreadRows)
            rereadAt = .now + Self.rereadInterval
        }
        for row in exchange(&changedRows, with: []) {
            if deadline.map({ .now < $0 }) == false { changedRows.insert(row) } else { read(row) }
        }
    }

    /// Repeats the searches that a change has outdated. One that fails, or is left at the deadline, keeps its result.
    mutating func repeatSearches(until deadline: ContinuousClock.Instant? = nil) {
        for row in outdatedSearches where deadline.map({ .now < $0 }) != false {
            guard let search = try? search(for: row, planned: nil), search.owner != nil else { continue }
            searches[row] = search
            outdatedSearches.remove(row)
        }
    }

    private mutating func read(_ row: CurrentValue.Row) {
        let old = entries.removeValue(forKey: row)
        var isLogin = false
        rotatedRows.remove(row)
        if let number = old?.secretNumber { rowsBySecretNumber[number] = nil }
        do {
            if let value = try store.exposure.currentValue(at: row) {
                entries[row] = Entry(
                    name: value.name, filter: value.value == nil ? nil : value.filter,
                    secretNumber: value.record?.number)
                if let record = value.record {
                    rowsBySecretNumber[record.number] = row
                    let rotating = try store.rotations.rotatingLogin(of: record)
                    if rotating.hasFunction { rotatedRows.insert(row) }
                    isLogin = rotating.shape != nil || rotating.isShapeUnknown
                }
            }
        } catch {
            // A damaged row must not stop the search of the others.
            entries[row] = Entry(name: old?.name ?? "", secretNumber: entries[row]?.secretNumber)
            isLogin = searches[row] != nil || outdatedSearches.contains(row)
        }
        if entries[row].map({ $0.filter == nil }) == true { unreadRows.insert(row) } else { unreadRows.remove(row) }
        if isLogin {
            outdatedSearches.insert(row)
        } else {
            searches[row] = nil
            outdatedSearches.remove(row)
        }
        guard let entry = entries[row] ?? old else { return }
        let (name, folder) = (entry.name[...], entry.name.folder)
        for (owner, search) in searches
        where entry.filter?.mayContain(anyOf: search.query) == true
            || !search.sources.isEmpty && (search.sources.contains(name) || search.sources.contains(folder))
        {
            outdatedSearches.insert(owner)
        }
    }

    // MARK: Searching

    /// The logins whose search is outdated, which after ``repeatSearches(until:)`` without a deadline means failed.
    var namesWithOutdatedSearch: [String] { outdatedSearches.compactMap { entries[$0]?.name } }

    var unsearchedCount: Int { unreadRows.count }

    func search(for row: CurrentValue.Row, planned: LoginShape?) throws -> Search {
        var search = Search()
        guard let record = try store.environment.read({ txn in try store.secrets.record(row: row.key, in: txn) }),
            case let rotating = try store.rotations.rotatingLogin(of: record), let shape = planned ?? rotating.shape
        else { return search }
        let logins = try KnownLogins(of: record, rotating, shape: shape, isPlanned: planned != nil, in: store)
        (search.owner, search.isEnabled) = (store.secrets.arn(of: record), rotating.isEnabled)
        search.dueAt = rotating.dueAt
        var leaversCopies: Set<String> = []
        search.query = ValueFilter.Query(logins.searches.map(\.password))
        search.use.hasPassedCheck = logins.hasPassedCheck
        search.use.ending = rotating.hasPendingPassword ? nil : rotating.keepsCurrentLogin ? .previous : .current
        for (candidate, entry) in entries where entry.filter?.mayContain(anyOf: search.query) == true {
            guard let value = try store.exposure.currentValue(at: candidate) else { continue }
            let fields = value.fields
            let copies = logins.searches.flatMap {
                $0.copies(in: value, fields: fields) {
                    search.sources.insert(value.name.folder)
                    return siblings(of: value)
                }
            }
            guard !copies.isEmpty else { continue }
            search.sources.insert(value.name[...])
            if rotating.owedEnding?.leavers.contains(where: value.isWritten(bySession:)) == true {
                leaversCopies.insert(value.arn)
            }
            search.use.copies += candidate == row ? copies : try addingRotation(of: value, to: copies)
        }
        if let ending = rotating.owedEnding {
            search.use.purpose = ending.isForced ? .forced : .endingLogin(ignoredCopies: leaversCopies)
        }
        if !logins.searches.isEmpty {
            let listed = Set(search.use.copies.map(\.description))
            search.use.copies += try unconfirmedMembers(at: row, shape, rotating).filter {
                !listed.contains($0.description)
            }
        }
        if search.use.copies.contains(where: \.canFollow) {
            let followers = try store.rotations.followers(of: record).map(\.name.rawValue)
            for (index, copy) in search.use.copies.enumerated() {
                search.use.copies[index].follows = copy.canFollow && followers.contains(copy.name)
            }
        }
        // With one user, no rotation ends the login of a user who has alternated earlier.
        if planned == nil, !rotating.keepsCurrentLogin {
            search.use.copies.removeAll { $0.age == .previous && !$0.follows }
        }
        // After many edits, no version has the previous login any more, although it still works.
        let knowsPrevious = logins.searches.contains { $0.age == .previous }
        let mayLackPrevious = !knowsPrevious && rotating.keepsCurrentLogin && rotating.hasRotated
        search.use.heldVersions = heldLogins(logins, in: search, prunedAge: mayLackPrevious ? .previous : .ended)
        search.use.hasPreviousLogin =
            knowsPrevious || mayLackPrevious && search.use.heldVersions.values.joined().contains { $0.age == .previous }
        search.use.copies.sort { ($0.isCertain ? 0 : 1, $0.description) < ($1.isCertain ? 0 : 1, $1.description) }
        return search
    }

    /// - Parameter prunedAge: The age of a pruned version of the owner, if no remaining version has its password.
    private func heldLogins(_ logins: KnownLogins, in search: Search, prunedAge: PasswordCopy.Age) -> [Hold.Version:
        [PasswordCopy]]
    {
        guard let current = logins.searches.first else { return [:] }
        var found: [Hold.Version: [PasswordCopy]] = [:]
        for (version, held) in heldValues {
            let isOwn = held.name == current.owner
            guard isOwn || held.filter?.mayContain(anyOf: search.query) != false else { continue }
            let isRelated = current.isSameApplication(held.name) || search.use.copies.contains { $0.name == held.name }
            var ages =
                (isOwn ? logins.ownAges[version.id] : nil).map { [$0] }
                ?? logins.ages(in: held, version, isRelated: isRelated, store.exposure, siblings: siblings)
            if ages.isEmpty, version.arn == search.owner?.description, !logins.versionIDs.contains(version.id) {
                ages = [prunedAge]
            }
            for age in ages {
                var copy = PasswordCopy(name: held.name, arn: version.arn, member: nil, age: age)
                copy.isGuessable = logins.searches.contains { $0.age == age && $0.isGuessable }
                found[version, default: []].append(copy)
            }
        }
        return found
    }

    /// The login's own members that the next rotation may lock out. A set-up without addresses that has rotated has
    /// put them through that already.
    private func unconfirmedMembers(at row: CurrentValue.Row, _ shape: LoginShape, _ rotating: RotatingLogin) throws
        -> [PasswordCopy]
    {
        guard shape.addresses != nil || !rotating.hasRotated, !shape.variables.isEmpty,
            let own = try store.exposure.currentValue(at: row), let value = own.value
        else { return [] }
        let alternates = rotating.keepsCurrentLogin && (try? shape.read(value))?.engine != .valkey
        return shape.unconfirmedMembers(in: value, alternates: alternates).filter {
            !shape.isNotCopy(own.name, member: $0)
        }.map {
            var copy = PasswordCopy(
                name: own.name, arn: own.arn, member: $0, age: rotating.keepsCurrentLogin ? .previous : .current)
            (copy.isCertain, copy.obstacle) = (true, .unconfirmedMember)
            return copy
        }
    }

    private func addingRotation(of value: CurrentValue, to copies: [PasswordCopy]) throws -> [PasswordCopy] {
        guard let record = value.record else { return copies }
        let rotates = try store.rotations.rotatingLogin(of: record).isEnabled
        let isReplica =
            try store.environment.read { txn in try store.secrets.primaryRegion(of: record, in: txn) } != nil
        return copies.map {
            var copy = $0
            copy.rotates = rotates
            copy.canFollow = copy.canFollow && !rotates && !isReplica
            return copy
        }
    }

    private func siblings(of value: CurrentValue) -> NamedValues {
        let folder = value.name.folder
        let rows = entries.filter { _, entry in
            entry.name.utf8.starts(with: folder.utf8) && entry.name.folder == folder
                && LoginSources.mayBeSibling(entry.name, ofPassword: value.name)
        }
        let siblings = rows.keys.compactMap { try? store.exposure.currentValue(at: $0) }.sorted { $0.name < $1.name }
        return NamedValues(([value] + siblings).compactMap { sibling in sibling.value.map { (sibling.name, $0) } })
    }
}

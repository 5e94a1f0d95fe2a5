internal import API
internal import AuditRecords
internal import ByteCodec
internal import LMDB
internal import Node
internal import ParameterStore
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State
internal import Synchronization
internal import Telemetry

/// Keeps the ``AccountValues`` of the accounts that rotate a login, or have planned to, in step with the state. A node
/// without such an account reads nothing, and tracks no writes. Thread-safe.
final class LoginUseIndex: LoginUseSource {
    /// How long one round of findings may read changed values, and how long it may then search.
    private static let findingsWorkTime = Duration.milliseconds(400)
    private static let findingsHoldsAgeMax = Duration.seconds(5)

    private let store: StateStore
    private let accounts = Mutex<[AccountID: AccountValues]>([:])
    private let lastSearches = Mutex<[AccountValues.Search]>([])
    /// The holds for findings, which must not wait for other nodes.
    let recentHolds = Mutex(ClusterHolds(isComplete: false))
    /// Evaluates the roles of functions. Nil unless the node serves.
    let services = Mutex<Services?>(nil)

    init(store: StateStore) { self.store = store }

    func everySecond() {}

    func use(of secret: SecretKey, planned: LoginShape?, holds: ClusterHolds) throws -> LoginUse {
        let values = try accounts.withLock { accounts in
            try noteChanges(in: &accounts, adding: [secret.account])
            note(holds, in: &accounts)
            accounts[secret.account]?.catchUp()
            return accounts[secret.account]
        }
        guard let values else { return LoginUse() }
        let row = CurrentValue.Row(isParameter: false, key: StateKeys.secret(secret).array)
        var use = try markingDeniedFollowers(in: values.search(for: row, planned: planned)).use
        use.unsearchedCount = values.unsearchedCount
        use.addHolders(from: holds)
        return use
    }

    func uses(dueBy now: Timestamp, holds: ClusterHolds) throws -> [SecretKey: LoginUse?] {
        try accounts.withLock { accounts in
            try update(&accounts, holds: holds, within: nil)
            var uses: [SecretKey: LoginUse?] = [:]
            for (account, values) in accounts {
                for search in values.searches.values {
                    guard let owner = search.owner else { continue }
                    var use = search.dueAt.map { $0 <= now } == true ? try markingDeniedFollowers(in: search).use : nil
                    use?.addHolders(from: holds)
                    uses[owner.secretKey] = .some(use)
                }
                for name in values.namesWithOutdatedSearch.compactMap({ SecretName($0) }) {
                    uses[SecretKey(account: account, name: name)] = .some(nil)
                }
            }
            return uses
        }
    }

    /// Asks the other nodes for their holds, unless this node tracks no login.
    func refreshHolds() async {
        guard accounts.withLockIfAvailable({ $0.values.contains { !$0.searches.isEmpty } }) != false,
            let holds = await services.withLock({ $0 })?.state.holds(maxAge: Self.findingsHoldsAgeMax)
        else { return }
        recentHolds.withLock { $0 = holds }
    }

    /// Returns the searches that have found anything. It waits for no other caller, so after a start or a burst of
    /// writes they lag by a few calls.
    func recentSearches() throws -> [AccountValues.Search] {
        let searches = try accounts.withLockIfAvailable { accounts in
            try update(&accounts, holds: recentHolds.withLock { $0 }, within: Self.findingsWorkTime)
            return accounts.values.flatMap(\.searches.values).filter {
                !$0.use.copies.isEmpty || !$0.use.heldVersions.isEmpty
            }
        }
        return try lastSearches.withLock {
            $0 = searches ?? $0
            return $0
        }.map(markingDeniedFollowers)
    }

    func awaitedHolders(ofSecret arn: String) -> [LoginHolder] {
        guard let search = lastSearches.withLock({ $0.first { $0.owner?.description == arn } }) else { return [] }
        return search.awaitedHolders(in: search.toldUse(with: recentHolds.withLock { $0 }), at: WallClock.now)
    }

    func authorizeRead(of copy: PasswordCopy, _ call: Call) -> Bool {
        guard let permissions = try? call.services.authorizer.permissions(of: call) else { return false }
        guard let id = ParameterID(arn: copy.arn) else {
            return (try? call.value(ofSecret: copy.arn, VersionSelector(label: .current), permissions)) != nil
        }
        guard call.mayReadPlaintext(of: id, by: permissions) else { return false }
        call.state.audit?.add { $0.add(.resource, copy.arn) }
        return true
    }

    /// Runs for each answer, since a change of rights outdates no search.
    private func markingDeniedFollowers(in search: AccountValues.Search) throws -> AccountValues.Search {
        guard search.use.copies.contains(where: \.follows), let owner = search.owner,
            let denied = try services.withLock({ $0 })?.deniedFollowers(of: owner.secretKey)
        else { return search }
        var search = search
        for (index, copy) in search.use.copies.enumerated() where copy.follows && denied.contains(copy.name) {
            (search.use.copies[index].follows, search.use.copies[index].obstacle) = (false, .deniedFollower)
        }
        return search
    }

    private func note(_ holds: ClusterHolds, in accounts: inout [AccountID: AccountValues]) {
        var versions: [AccountID: [Hold.Version: String]] = [:]
        for (arn, holds) in holds.byARN where !accounts.isEmpty {
            guard
                let (account, name) = store.exposure.secretKey(of: arn).map({ ($0.account, $0.name.rawValue) })
                    ?? ParameterID(arn: arn).map({ ($0.account, "ssm:" + $0.name.path) })
            else { continue }
            for hold in holds {
                for version in hold.versions where version.arn == arn {
                    versions[account, default: [:]][version] = name
                }
            }
        }
        for account in Array(accounts.keys) {
            accounts[account]?.noteHeld(versions[account] ?? [:], isComplete: holds.isComplete)
        }
    }

    private func update(_ accounts: inout [AccountID: AccountValues], holds: ClusterHolds, within time: Duration?)
        throws
    {
        try noteChanges(in: &accounts, adding: [])
        note(holds, in: &accounts)
        let deadline = time.map { ContinuousClock.now + $0 }
        for account in Array(accounts.keys) { accounts[account]?.catchUp(until: deadline) }
        let searchDeadline = time.map { ContinuousClock.now + $0 }
        for account in Array(accounts.keys) { accounts[account]?.repeatSearches(until: searchDeadline) }
    }

    private func noteChanges(in accounts: inout [AccountID: AccountValues], adding requested: Set<AccountID>) throws {
        let index = try store.environment.read { txn in try store.position(in: txn).appliedIndex }
        func changedKeys(_ table: StateTable) -> [[UInt8]]? {
            table.changedRows.takeKeys(through: index, for: ObjectIdentifier(Self.self))
        }
        let (rotations, functions) = (changedKeys(store.tables[.rotations]), changedKeys(store.tables[.functions]))
        do {
            var wanted = requested.union(accounts.keys)
            if rotations != [] || functions != [] {
                wanted.formUnion(try store.rotations.accountsWithSharedLogins(except: wanted))
            }
            guard !wanted.isEmpty else { return }
            let (secrets, parameters) = (changedKeys(store.tables.secrets), changedKeys(store.tables[.parameters]))
            if secrets == nil || parameters == nil || rotations == nil { accounts = [:] }
            let rows =
                (secrets ?? []).map { CurrentValue.Row(isParameter: false, key: $0) }
                + (parameters ?? []).map { CurrentValue.Row(isParameter: true, key: $0) }
            let numbers = (rotations ?? []).compactMap { StateKeys.number(decoding: $0.span.bytes) }
            for account in wanted {
                if accounts[account] == nil { accounts[account] = try AccountValues(of: account, in: store) }
                let prefix = StateKeys.account(account).array
                for row in rows where row.key.starts(with: prefix) { accounts[account]?.noteChange(of: row) }
                accounts[account]?.noteChangedRotations(of: numbers)
                if functions != [] { accounts[account]?.noteChangedRotations(of: nil) }
            }
        } catch {
            // The keys are taken, so the next call must start anew.
            store.tables[.rotations].changedRows.invalidateAll(at: index)
            throw error
        }
    }
}

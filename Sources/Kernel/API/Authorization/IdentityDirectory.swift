package import Access
package import Identities
package import Policies
package import State
internal import Synchronization
internal import Threads

/// The users, groups, roles and policies of each account, as this node's state has them: read once, and again only where they changed.
///
/// Safe from any thread.
package final class IdentityDirectory: Sendable {
    /// An account, and the revision that a decision by it names. A class, so that handing it on copies one reference.
    package final class Account: Sendable {
        package let identities: AccountIdentities
        package let basis: AccessBasis
        /// Everything up to here is in it.
        let appliedIndex: UInt64

        fileprivate init(identities: AccountIdentities, basis: AccessBasis, appliedIndex: UInt64) {
            (self.identities, self.basis, self.appliedIndex) = (identities, basis, appliedIndex)
        }

        /// The command that writes what was changed in a copy of ``identities``.
        package func change(to changed: AccountIdentities) -> ChangeIdentities {
            var changed = changed
            let revocation: Revocation? =
                switch changed.effect(since: identities) {
                case .grants: nil
                case .mayRevoke: .policy
                case .endsCredential: .credential
                }
            let rows = changed.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
            return ChangeIdentities(basis: basis, rows: rows, revocation: revocation)
        }
    }

    private let store: StateStore
    private let applier: Applier
    private let signIns: (any SignInRegistry)?
    private let accounts = Mutex<[AccountID: Account]>([:])
    private let policies = SharedCache<String, Policy?>(countMax: policyCountMax)
    private let keySets = Mutex<[String: JSONWebKeySet]>([:])

    init(store: StateStore, applier: Applier, signIns: (any SignInRegistry)?) {
        self.signIns = signIns
        self.store = store
        self.applier = applier
    }

    /// The account as it is now; nil if there is none.
    ///
    /// A change that was applied a moment ago may wait for the next commit of the state: see ``isCurrent(_:)``.
    package func account(_ id: AccountID) throws -> Account? {
        let known = accounts.withLock { $0[id] }
        if let known, isCurrent(known) { return known }
        guard let account = try known.flatMap({ try updated($0) }) ?? loaded(id) else { return nil }
        accounts.withLock { accounts in
            // Somebody may have read a newer state meanwhile.
            if (accounts[id]?.appliedIndex ?? 0) < account.appliedIndex { accounts[id] = account }
        }
        return account
    }

    /// - Returns: Nil if the node does not know any more which rows have changed.
    private func updated(_ known: Account) throws -> Account? {
        let id = known.basis.account
        guard let changes = try store.identityChanges(of: id, after: known.basis.revision) else { return nil }
        var identities = known.identities
        for row in changes.rows {
            if let content = row.content { try identities.load(key: row.key, content: content) } else { identities.forget(key: row.key) }
        }
        return Account(identities: identities, basis: AccessBasis(account: id, revision: changes.revision), appliedIndex: changes.appliedIndex)
    }

    private func loaded(_ id: AccountID) throws -> Account? {
        guard let rows = try store.identities(of: id, after: 0) else { return nil }
        var identities = AccountIdentities(account: id.description, partition: store.scope.partition, others: AccountLookup(directory: self))
        for row in rows.changed { try identities.load(key: row.key, content: row.content) }
        return Account(identities: identities, basis: AccessBasis(account: id, revision: rows.revision), appliedIndex: rows.appliedIndex)
    }

    /// The same as ``account(_:)``, for a decision.
    ///
    /// - Throws: ServiceUnavailableException when the state cannot be read.
    package func current(_ id: AccountID) throws(APIError) -> Account? {
        do { return try account(id) } catch { throw .internalFailure }
    }

    /// Every account of the cluster.
    package func accountIDs() throws(APIError) -> [AccountID] {
        do { return try store.accounts() } catch { throw .internalFailure }
    }

    /// Whether nothing has been applied since that would decide otherwise.
    package func isCurrent(_ account: Account) -> Bool { account.appliedIndex >= applier.accountIndex }

    // MARK: Keys of callers

    /// The account of the key or sign-in with which a caller's session was opened, if it is another than the caller's.
    package func lender(to principal: Principal) throws(APIError) -> Account? {
        guard let session = principal.session, let account = session.key?.account ?? session.signIn?.account, account != principal.account,
            let id = AccountID(account)
        else { return nil }
        return try current(id)
    }

    /// Whether calls count behind which that long-term key stands, of a user or of the root.
    func isActive(_ key: Session.LongTermKey, in account: Account) throws(APIError) -> Bool {
        guard !account.identities.isDisabled else { return false }
        if let key = account.identities.signingKey(key.id) { return key.isActive }
        do {
            guard let key = try store.currentAccessKey(key.id).key, key.account == account.basis.account else { return false }
            return key.isActive
        } catch { throw .internalFailure }
    }

    /// - Returns: Nil for a sign-in that has ended.
    func person(behind signIn: Session.SignIn) throws(APIError) -> SignedInPerson? {
        do { return try signIns?.person(behind: signIn) } catch { throw .internalFailure }
    }

    func hasSignedOut(_ principal: Principal) throws(APIError) -> Bool {
        guard principal.session?.isOfConsole == true else { return false }
        do { return try signIns?.isRevoked(consoleSession: principal) == true } catch { throw .internalFailure }
    }

    // MARK: Keys of identity providers

    /// Most sets that are kept read; when there are more, all are dropped.
    private static let keySetCountMax = 64

    /// Read once, for strangers may ask for it.
    ///
    /// - Returns: Nil for what is no key set.
    package func keySet(_ text: String) -> JSONWebKeySet? {
        if let known = keySets.withLock({ $0[text] }) { return known }
        guard let keySet = try? JSONWebKeySet(text) else { return nil }
        keySets.withLock { keySets in
            if keySets.count >= Self.keySetCountMax { keySets.removeAll() }
            keySets[text] = keySet
        }
        return keySet
    }

    // MARK: Policies of resources

    /// Most that are kept compiled; when there are more, all are dropped.
    private static let policyCountMax = 1_024

    /// A stored resource policy, compiled once.
    ///
    /// - Returns: Nil for a document that an earlier release took and that has no meaning. It grants nothing.
    package func resourcePolicy(_ document: String) -> Policy? {
        if let known = policies.value(for: document) { return known }
        let policy = try? Policy(stored: document, for: .resource)
        policies.insert(policy, for: document)
        return policy
    }
}

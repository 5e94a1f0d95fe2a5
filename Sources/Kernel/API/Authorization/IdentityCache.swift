package import Access
package import Identities
package import Policies
package import State
internal import Synchronization
internal import Threads

/// Caches the users, groups, roles and policies of each account from this node's state. An account is loaded once, then
/// updated incrementally.
///
/// Thread-safe.
package final class IdentityCache: Sendable {
    /// An account's identities, and the revision that authorization decisions based on them refer to. It is a class so
    /// that passing it around copies only one reference.
    package final class Account: Sendable {
        package let identities: AccountIdentities
        /// The account revision at which `identities` was read.
        package let basis: AuthorizationRevision
        /// The identities reflect all log entries up to this index.
        let appliedIndex: UInt64

        fileprivate init(identities: AccountIdentities, basis: AuthorizationRevision, appliedIndex: UInt64) {
            self.identities = identities
            self.basis = basis
            self.appliedIndex = appliedIndex
        }

        /// Returns the command that writes the changes made in a copy of ``identities``.
        package func changeCommand(to newIdentities: AccountIdentities) -> ChangeIdentities {
            var newIdentities = newIdentities
            let revocation: Revocation? =
                switch newIdentities.effect(since: identities) {
                case .grants: nil
                case .mayRevoke: .policy
                case .revokesCredential: .credential
                }
            let rows = newIdentities.takeChanges().map { ChangeIdentities.Row(key: $0.key, content: $0.content) }
            return ChangeIdentities(basis: basis, rows: rows, lowDiskExemption: revocation)
        }
    }

    private let store: StateStore
    private let applier: Applier
    private let signIns: (any SignInRegistry)?
    private let approvals: (any ApprovalRegistry)?
    private let accounts = Mutex<[AccountID: Account]>([:])
    private let policies = SharedCache<String, Policy?>(countMax: policyCountMax)
    private let keySets = Mutex<[String: JSONWebKeySet]>([:])

    init(store: StateStore, applier: Applier, signIns: (any SignInRegistry)?, approvals: (any ApprovalRegistry)? = nil)
    {
        self.approvals = approvals
        self.signIns = signIns
        self.store = store
        self.applier = applier
    }

    /// Returns the account's current state, or nil if the account does not exist.
    ///
    /// A change that was just applied may be invisible until the state's next commit; see ``isCurrent(_:)``.
    package func account(_ id: AccountID) throws -> Account? {
        let cached = accounts.withLock { $0[id] }
        if let cached, isCurrent(cached) { return cached }
        guard let account = try cached.flatMap({ try applyingChanges($0) }) ?? loadAccount(id) else { return nil }
        accounts.withLock { accounts in
            // Another thread may have cached a newer state meanwhile.
            if (accounts[id]?.appliedIndex ?? 0) < account.appliedIndex { accounts[id] = account }
        }
        return account
    }

    /// Applies the rows that changed since `cached` was read.
    ///
    /// - Returns: Nil if the node no longer knows which rows have changed.
    private func applyingChanges(_ cached: Account) throws -> Account? {
        let id = cached.basis.account
        guard let changes = try store.identityChanges(of: id, after: cached.basis.revision) else { return nil }
        var identities = cached.identities
        for row in changes.rows {
            if let content = row.content {
                try identities.load(key: row.key, content: content)
            } else {
                identities.unload(key: row.key)
            }
        }
        return Account(
            identities: identities, basis: AuthorizationRevision(account: id, revision: changes.revision),
            appliedIndex: changes.appliedIndex)
    }

    private func loadAccount(_ id: AccountID) throws -> Account? {
        guard let rows = try store.identities(of: id, after: 0) else { return nil }
        var identities = AccountIdentities(
            account: id.description, partition: store.scope.partition, otherAccounts: AccountLookup(identityCache: self)
        )
        for row in rows.changedRows { try identities.load(key: row.key, content: row.content) }
        return Account(
            identities: identities, basis: AuthorizationRevision(account: id, revision: rows.revision),
            appliedIndex: rows.appliedIndex)
    }

    /// Like ``account(_:)``, but throws an API error, for use during a call.
    ///
    /// - Throws: ``APIError/internalFailure`` if the state cannot be read.
    package func currentAccount(_ id: AccountID) throws(APIError) -> Account? {
        do { return try account(id) } catch { throw .internalFailure }
    }

    /// Every account of the cluster.
    package func accountIDs() throws(APIError) -> [AccountID] {
        do { return try store.accounts() } catch { throw .internalFailure }
    }

    /// Whether `account` reflects every applied account change that could affect authorization.
    package func isCurrent(_ account: Account) -> Bool { account.appliedIndex >= applier.accountChangeIndex }

    // MARK: Caller credentials

    /// Returns the source account: the account of the access key or sign-in that opened the caller's session. Returns
    /// nil if that is the caller's own account, or if the caller has no session.
    package func sourceAccount(of principal: Principal) throws(APIError) -> Account? {
        guard let session = principal.session, let account = session.longTermKey?.account ?? session.signIn?.account,
            account != principal.account,
            let id = AccountID(account)
        else { return nil }
        return try currentAccount(id)
    }

    /// Whether a long-term access key, of a user or of the root, is active in an enabled account.
    func isActive(_ key: Session.LongTermKey, in account: Account) throws(APIError) -> Bool {
        guard !account.identities.isDisabled else { return false }
        if let key = account.identities.signingKey(key.id) { return key.isActive }
        do {
            guard let key = try store.currentAccessKey(key.id).key, key.account == account.basis.account else {
                return false
            }
            return key.isActive
        } catch { throw .internalFailure }
    }

    /// - Returns: Nil if the sign-in has ended.
    func person(behind signIn: Session.SignIn) throws(APIError) -> SignedInPerson? {
        do { return try signIns?.person(behind: signIn) } catch { throw .internalFailure }
    }

    /// Returns the grants and approvals that count for the caller. Only a person's own sign-in session has any.
    package func grants(of principal: Principal, _ person: SignedInPerson?, in account: Account) throws(APIError)
        -> PersonGrants?
    {
        guard let person = person?.identity, principal.isDirectSignIn, account.identities.hasGrants else { return nil }
        do {
            return account.identities.grants(
                of: person, approvals: try approvals?.approvals(of: person, in: account.basis.account) ?? [],
                inRole: principal.ownerID)
        } catch { throw .internalFailure }
    }

    /// Whether a request of the person is still approved, and the grant that it is based on still exists.
    func isApproved(_ requestID: String, of person: SignedInPerson, in account: Account) throws(APIError) -> Bool {
        do {
            return try approvals?.approvals(of: person.identity, in: account.basis.account).contains {
                $0.requestID == requestID && account.identities.grant(id: $0.grantID) != nil
            } ?? false
        } catch { throw .internalFailure }
    }

    func hasSignedOut(_ principal: Principal) throws(APIError) -> Bool {
        guard principal.session?.isConsoleSession == true else { return false }
        do { return try signIns?.isRevoked(consoleSession: principal) == true } catch { throw .internalFailure }
    }

    // MARK: Identity provider keys

    /// The maximum number of cached key sets. Exceeding it clears the cache.
    private static let keySetCountMax = 64

    /// Parses a key set. The result is cached, since unauthenticated requests can trigger this.
    ///
    /// - Returns: Nil if `text` is not a valid key set.
    package func keySet(_ text: String) -> JSONWebKeySet? {
        if let cached = keySets.withLock({ $0[text] }) { return cached }
        guard let keySet = try? JSONWebKeySet(text) else { return nil }
        keySets.withLock { keySets in
            if keySets.count >= Self.keySetCountMax { keySets.removeAll() }
            keySets[text] = keySet
        }
        return keySet
    }

    // MARK: Resource policies

    /// The maximum number of cached compiled policies.
    private static let policyCountMax = 1_024

    /// Compiles a stored resource policy, and caches the result.
    ///
    /// - Returns: Nil for an invalid document that an earlier release accepted. Such a policy grants nothing.
    package func resourcePolicy(_ document: String) -> Policy? {
        if let cached = policies.value(for: document) { return cached }
        let policy = try? Policy(stored: document, for: .resource)
        policies.insert(policy, for: document)
        return policy
    }
}

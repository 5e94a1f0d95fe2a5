internal import API
package import Access
internal import Identities
internal import State
internal import Synchronization
internal import Threads

/// Answers the sign-in lookups that API calls need: which sessions are active, and which roles allow sign-in.
/// Thread-safe.
final class SignInLookupCache: SignInRegistry {
    private let store: StateStore
    /// Keyed by sign-in ID, so that all sessions derived from one sign-in share one copy of the claims.
    private let people = SharedCache<[UInt8], SignedInPerson>(countMax: 1_024)
    private let roleNames = Mutex<[AccountID: (basis: AuthorizationRevision, names: [String])]>([:])

    init(store: StateStore) { self.store = store }

    func everySecond() {}

    func person(behind signIn: Session.SignIn) throws -> SignedInPerson? {
        // The access request belongs to a derived session, and the stored sign-in has none.
        var signIn = signIn
        signIn.accessRequestID = nil
        // Resubmitting the role selection form after signing out creates a new session with the same ID, so compare the
        // whole reference.
        guard let session = try store.get(SignInSession.key(signIn.id)), session.binding != nil,
            session.reference == signIn
        else { return nil }
        return people.value(for: signIn.id, orMake: { session.person.attributes })
    }

    func isRevoked(consoleSession caller: Principal) throws -> Bool {
        try store.signIn.isRevoked(consoleSession: caller)
    }

    /// Returns the account's roles that allow sign-in. The roles are scanned only once per account revision.
    func roleNames(of account: IdentityCache.Account) -> [String] {
        if let cached = roleNames.withLock({ $0[account.basis.account] }), cached.basis == account.basis {
            return cached.names
        }
        let names = account.identities.signInRoleNames
        roleNames.withLock { $0[account.basis.account] = (account.basis, names) }
        return names
    }
}

extension SignInSession {
    /// The reference to this sign-in that its session tokens carry.
    package var reference: Session.SignIn {
        Session.SignIn(
            id: id, account: role.account.description, personName: person.name, hasSecondFactor: person.hasSecondFactor,
            expiresAt: endsAt.millisecondsSince1970 / 1_000)
    }
}

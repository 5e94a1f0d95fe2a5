internal import API
package import Access
internal import Identities
internal import State
internal import Synchronization
internal import Threads

/// What a node's calls need to know of sign-in: which sessions go on, and which roles are meant for people. Safe from any thread.
final class SignInDirectory: SignInRegistry {
    private let store: StateStore
    /// By the id of the sign-in, so that all its sessions share the memory of the claims.
    private let people = SharedCache<[UInt8], SignedInPerson>(countMax: 1_024)
    private let roleNames = Mutex<[AccountID: (basis: AccessBasis, names: [String])]>([:])

    init(store: StateStore) { self.store = store }

    func everySecond() {}

    func person(behind signIn: Session.SignIn) throws -> SignedInPerson? {
        // The page of roles, sent again after signing out, makes a new session of the same id.
        guard let session = try store.signIn(signIn.id), session.binding != nil, session.reference == signIn else { return nil }
        return people.value(for: signIn.id, orMake: { session.person.facts })
    }

    func isRevoked(consoleSession caller: Principal) throws -> Bool { try store.isRevoked(consoleSession: caller) }

    /// The roles of an account that admit some people. All its roles are looked at only once for each revision.
    func roleNames(of account: IdentityDirectory.Account) -> [String] {
        if let known = roleNames.withLock({ $0[account.basis.account] }), known.basis == account.basis { return known.names }
        let names = account.identities.signInRoleNames
        roleNames.withLock { $0[account.basis.account] = (account.basis, names) }
        return names
    }
}

extension SignInSession {
    /// As the tokens of its credentials name it.
    package var reference: Session.SignIn {
        Session.SignIn(
            id: id, account: role.account.description, person: person.name, hasSecondFactor: person.hasSecondFactor,
            endsAt: endsAt.millisecondsSince1970 / 1_000)
    }
}

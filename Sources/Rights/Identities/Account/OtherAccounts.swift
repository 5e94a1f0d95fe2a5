internal import Synchronization

/// The accounts of the cluster, for rules that look beyond their own: a trust policy names users of others, and an account does not take the alias of
/// another. The others may change meanwhile, so two accounts that ask for one alias at the same moment can both get it.
package protocol OtherAccounts: Sendable {
    /// Nil if there is no such account.
    ///
    /// - Throws: ServiceFailure when the state cannot be read; so does ``all()``.
    func identities(of account: String) throws(IdentityFailure) -> AccountIdentities?
    /// That of the caller, too.
    func all() throws(IdentityFailure) -> [AccountIdentities]
}

/// Other accounts as they were when somebody first asked for all of them.
final class OthersOnce: OtherAccounts {
    private let others: any OtherAccounts
    private let found = Mutex<[AccountIdentities]?>(nil)

    init(_ others: any OtherAccounts) { self.others = others }

    func identities(of account: String) throws(IdentityFailure) -> AccountIdentities? { try others.identities(of: account) }

    func all() throws(IdentityFailure) -> [AccountIdentities] {
        if let known = found.withLock({ $0 }) { return known }
        let all = try others.all()
        found.withLock { $0 = all }
        return all
    }
}

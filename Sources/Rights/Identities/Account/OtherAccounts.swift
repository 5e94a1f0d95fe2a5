internal import Synchronization

/// Access to all accounts of the cluster, for cross-account rules: trust policies name users of other accounts, and
/// aliases must be unique. Other accounts may change concurrently, so two accounts that request the same alias at the
/// same moment can both get it.
package protocol OtherAccounts: Sendable {
    /// Returns nil if there is no such account.
    ///
    /// - Throws: ServiceFailure if the state cannot be read, as does ``all()``.
    func identities(of account: String) throws(IdentityFailure) -> AccountIdentities?
    /// Returns all accounts, including the caller's.
    func all() throws(IdentityFailure) -> [AccountIdentities]
}

/// Caches the result of the first call to ``all()``.
final class CachedOtherAccounts: OtherAccounts {
    private let base: any OtherAccounts
    private let cachedAccounts = Mutex<[AccountIdentities]?>(nil)

    init(_ base: any OtherAccounts) { self.base = base }

    func identities(of account: String) throws(IdentityFailure) -> AccountIdentities? {
        try base.identities(of: account)
    }

    func all() throws(IdentityFailure) -> [AccountIdentities] {
        if let accounts = cachedAccounts.withLock({ $0 }) { return accounts }
        let all = try base.all()
        cachedAccounts.withLock { $0 = all }
        return all
    }
}

internal import Identities
internal import State

/// Lets one account's IAM rules look up identities in other accounts. It uses no read barrier, so results are only as
/// fresh as this node's state.
struct AccountLookup: OtherAccounts {
    /// Weak, because the cache retains the accounts, and each account retains this lookup.
    weak let identityCache: IdentityCache?

    func identities(of account: String) throws(IdentityFailure) -> AccountIdentities? {
        guard let id = AccountID(account) else { return nil }
        do { return try identityCache?.account(id)?.identities } catch { throw IdentityFailure(.serviceFailure, nil) }
    }

    func all() throws(IdentityFailure) -> [AccountIdentities] {
        guard let identityCache else { return [] }
        do { return try identityCache.accountIDs().compactMap { try identityCache.account($0)?.identities } } catch {
            throw IdentityFailure(.serviceFailure, nil)
        }
    }
}

internal import Identities
internal import State

/// Lets one account's IAM rules look up identities in other accounts. It uses no read barrier, so results are only as
/// fresh as this node's state.
struct AccountLookup: OtherAccounts {
    /// Weak, because the directory retains the accounts, and each account retains this lookup.
    weak let directory: IdentityDirectory?

    func identities(of account: String) throws(IdentityFailure) -> AccountIdentities? {
        guard let id = AccountID(account) else { return nil }
        do { return try directory?.account(id)?.identities } catch { throw IdentityFailure(.serviceFailure, nil) }
    }

    func all() throws(IdentityFailure) -> [AccountIdentities] {
        guard let directory else { return [] }
        do { return try directory.accountIDs().compactMap { try directory.account($0)?.identities } } catch {
            throw IdentityFailure(.serviceFailure, nil)
        }
    }
}

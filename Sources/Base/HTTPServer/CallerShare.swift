/// Identifies the account and caller whose share of a queue, of memory or of connections a call counts against.
package struct CallerShare: Hashable, Sendable {
    private static let anonymousAccount = "anonymous"

    package let account: String
    /// Identical for all sessions of a role or user, so opening more sessions does not increase the share. A signed-in
    /// person has one share across all roles.
    package let caller: String

    package init(account: String, caller: String) {
        self.account = account
        self.caller = caller
    }

    /// Unauthenticated clients count as one account, with a caller for each address.
    package static func anonymous(from address: String?) -> CallerShare {
        CallerShare(account: anonymousAccount, caller: address ?? "")
    }

    var isAnonymous: Bool { account == Self.anonymousAccount }
}

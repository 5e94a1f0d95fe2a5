internal import CommandLine
internal import Replicas
internal import State

/// The answer to ``ShowSharedAccountsRequest``.
struct RegionAccounts: Codable, Sendable {
    struct Row: Codable, Sendable {
        /// - `own`: Only this region has the account.
        /// - `follows`: The account is a read-only copy of the home region's.
        /// - `contested`: The home region shares the account, but it has identities of its own here, so it is not
        ///   replicated until the operator replaces it.
        enum State: String, Codable, Sendable {
            case own, follows, contested
        }

        var account: String
        var state: State
        /// The keys that were revoked here while the account was not shared; nil if there are none.
        var revokedAccessKeys: [String]?
    }

    /// The home region of the accounts; nil if this region does not share accounts.
    var home: String?
    /// The epoch of the promotion that made `home` the home region; 0 if the home never moved.
    var promotion: UInt32
    var sharedWith: [String]
    /// Whether this region was the home until another took over, and the operator has not run `rejoin` yet.
    var isSuperseded: Bool
    /// True if the home has reported that it does not share its accounts with this region; otherwise nil.
    var hasHomeStopped: Bool?
    var accounts: [Row]
    /// True if an account is contested, and `home` is a region that this one has taken over from; otherwise nil.
    var followsFormerPrimary: Bool?

    init(_ shared: RegionHandler.SharedAccounts) {
        home = shared.home?.region
        promotion = shared.home?.promotionEpoch ?? 0
        sharedWith = shared.home?.sharedWithRegions ?? []
        isSuperseded = shared.home?.isTakenOver ?? false
        hasHomeStopped = shared.hasHomeStopped ? true : nil
        accounts = shared.accounts.map {
            Row(
                account: $0.description, state: $1 == nil ? .own : $1 == .follows ? .follows : .contested,
                revokedAccessKeys: shared.locallyRevokedKeyIDs[$0])
        }
    }

    var contestedAccounts: [String] { accounts.filter { $0.state == .contested }.map(\.account) }

    var text: String {
        guard let home else {
            return "The accounts are this region's own. 'conclave region accounts --help' says how to share them.\n"
        }
        var text = TextTable.text(["ACCOUNT", "STATE"], accounts.map { [$0.account, $0.state.rawValue] })
        text += "Region \(home) is home to the accounts" + (promotion > 0 ? ", by promotion \(promotion). " : ". ")
        if sharedWith.isEmpty {
            text += "It has not shared them yet.\n"
        } else if hasHomeStopped == true {
            text += "It has stopped sharing them, so keys that are revoked there still work here.\n"
        } else {
            text += "It shares them with \(sharedWith.joined(separator: ", ")).\n"
        }
        if isSuperseded {
            return text
                + "It has taken over from this one. No account can be changed here until: conclave region rejoin \(home)\n"
        }
        if contestedAccounts.isEmpty { return text }
        if followsFormerPrimary == true {
            return text + "A contested account has identities of its own here. This region is the primary, so take "
                + "over the accounts too: conclave region promote --from \(home)\n"
                + "Region \(home) must then rejoin this one.\n"
        }
        return text
            + "A contested account has identities of its own here, and does not follow until: conclave region accounts replace ACCOUNT\n"
    }
}

import ByteCodec
package import State

/// Commands for accounts that are shared between regions. The operators of both regions must agree, because anyone with
/// an account's keys can read its secrets in every region.
package enum AccountsCommand: Equatable, Sendable {
    /// Makes this region the home of its accounts, and replicates them to the given region.
    case share(with: String)
    /// Makes the given region the home, and accepts its accounts. Replaces no local identities.
    case follow(String)
    /// Makes the mutation's account, which is ``AccountSyncState/contested``, follow the home region.
    case replaceAccount
    /// Stops sending and receiving accounts. All accounts keep their content and become local to this region.
    case leave
    /// A region announces that it is the home. Accepted if this region follows it, or if it has taken over with a
    /// higher promotion epoch.
    case announceHome(AccountsHome, session: UInt64)
    /// Stores one part of a change to the mutation's account. The answer is ``RegionAnswer/deliveries(_:)`` with one
    /// result.
    case storePart(AccountPart, from: String, session: UInt64)
}

/// The changed rows of an account, or as many of them as fit into one log entry. Rows become visible only with the last
/// part, so that a user never exists without a policy that denies it something.
package struct AccountPart: Equatable, Sendable {
    package var isFirst: Bool
    package var isLast: Bool
    package var rows: [ChangeIdentities.Row]
    package var rootKeys: [PutAccessKey]

    package init(isFirst: Bool, isLast: Bool, rows: [ChangeIdentities.Row], rootKeys: [PutAccessKey]) {
        self.isFirst = isFirst
        self.isLast = isLast
        self.rows = rows
        self.rootKeys = rootKeys
    }
}

/// Numbers are never reused.
private enum AccountsCommandTag: UInt8 {
    case share = 1
    case follow = 2
    case replaceAccount = 3
    case leave = 4
    case announceHome = 5
    case storePart = 6
}

extension ByteWriter {
    mutating func write(_ command: AccountsCommand) {
        switch command {
        case .share(let region):
            write(AccountsCommandTag.share.rawValue)
            write(region)
        case .follow(let region):
            write(AccountsCommandTag.follow.rawValue)
            write(region)
        case .replaceAccount: write(AccountsCommandTag.replaceAccount.rawValue)
        case .leave: write(AccountsCommandTag.leave.rawValue)
        case .announceHome(let home, let session):
            write(AccountsCommandTag.announceHome.rawValue)
            write(home)
            write(session)
        case .storePart(let part, let region, let session):
            write(AccountsCommandTag.storePart.rawValue)
            write(part.isFirst)
            write(part.isLast)
            write(list: part.rows) { $0.write($1) }
            write(list: part.rootKeys) { $0.write($1) }
            write(region)
            write(session)
        }
    }
}

extension ByteReader {
    mutating func accountsCommand() throws(DecodingFailure) -> AccountsCommand {
        guard let tag = AccountsCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .share: return .share(with: try regionName())
        case .follow: return .follow(try regionName())
        case .replaceAccount: return .replaceAccount
        case .leave: return .leave
        case .announceHome: return .announceHome(try accountsHome(), session: try number())
        case .storePart:
            let part = AccountPart(
                isFirst: try flag(), isLast: try flag(),
                rows: try list(max: StateLimits.identityRowsPerChangeMax) { reader throws(DecodingFailure) in
                    try reader.identityRow()
                },
                rootKeys: try list(max: StateLimits.identityRowsPerChangeMax) { reader throws(DecodingFailure) in
                    try reader.putAccessKey()
                })
            return .storePart(part, from: try regionName(), session: try number())
        }
    }
}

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

    // MARK: Since `FeatureLevel.v0_11`

    /// Merges revocations of the mutation's account from any region that shares the accounts.
    case mergeRevocations([KeyRevocation], from: String, session: UInt64)
    /// Removes a shared root key of the mutation's account that the home lacks.
    case removeRootKey(String, from: String, session: UInt64)
    /// Records that the home has sent all its accounts since this region rejoined. The others become this region's own.
    case finishRejoin(from: String, session: UInt64)
    /// Gives a restored home the promotion epoch under which a region already follows it.
    case raiseEpoch(UInt32, from: String, session: UInt64)
    /// Stores the region that this region's home follows itself; nil if there is none. Ignored if the home has changed.
    case setReportedHome(AccountsHome?, by: AccountsHome)
    /// Stores one part of the mutation's account, which this restored home has fetched from a following region. With
    /// a `fetchID`, the parts with that ID replace all rows of the account; without, only root keys are taken. The
    /// answer is that of ``storePart(_:from:session:)``.
    case takePart(AccountPart, from: String, fetchID: UInt64?)
    /// Forgets the ``LocalRevocation``s of the mutation's account.
    case discardLocalRevocations
}

/// The changed rows of an account, or as many of them as fit into one log entry. Rows become visible only with the last
/// part, so that a user never exists without a policy that denies it something.
package struct AccountPart: Equatable, Sendable {
    /// Maximum total size of the rows in one part. A larger row gets a part of its own.
    private static let byteCountMax = 200 << 10

    package var isFirst: Bool
    package var isLast: Bool
    package var rows: [ChangeIdentities.Row]
    package var rootKeys: [PutAccessKey]
    /// A home sends a version exactly if it also exchanges ``KeyRevocation``s with the region.
    package var version: AccountVersion?

    package init(
        isFirst: Bool, isLast: Bool, rows: [ChangeIdentities.Row], rootKeys: [PutAccessKey],
        version: AccountVersion? = nil
    ) {
        self.isFirst = isFirst
        self.isLast = isLast
        self.rows = rows
        self.rootKeys = rootKeys
        self.version = version
    }

    /// Divides a change into one or more parts.
    package static func split(_ rows: [ChangeIdentities.Row], _ rootKeys: [StoredAccessKey], version: AccountVersion?)
        -> [AccountPart]
    {
        var parts: [AccountPart] = []
        var part = AccountPart(isFirst: true, isLast: false, rows: [], rootKeys: [], version: version)
        var byteCount = 0
        func makeRoom(for size: Int) {
            let count = part.rows.count + part.rootKeys.count
            if count == StateLimits.identityRowsPerChangeMax || count > 0 && byteCount + size > byteCountMax {
                parts.append(part)
                part = AccountPart(isFirst: false, isLast: false, rows: [], rootKeys: [], version: version)
                byteCount = 0
            }
            byteCount += size
        }
        for row in rows {
            makeRoom(for: row.key.count + (row.content?.count ?? 0))
            part.rows.append(row)
        }
        for key in rootKeys {
            makeRoom(for: key.wrappedSecret.count)
            part.rootKeys.append(PutAccessKey(id: key.id, wrappedSecret: key.wrappedSecret, isActive: key.isActive))
        }
        part.isLast = true
        return parts + [part]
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
    case storeVersionedPart = 7
    case mergeRevocations = 8
    case removeRootKey = 9
    case finishRejoin = 10
    case raiseEpoch = 11
    case setReportedHome = 12
    case takePart = 13
    case discardLocalRevocations = 14
}

extension [UInt8] {
    mutating func write(_ command: AccountsCommand) {
        switch command {
        case .share(let region):
            write(AccountsCommandTag.share.rawValue)
            write(region)
        case .follow(let region):
            write(AccountsCommandTag.follow.rawValue)
            write(region)
        case .replaceAccount: write(AccountsCommandTag.replaceAccount.rawValue)
        case .discardLocalRevocations: write(AccountsCommandTag.discardLocalRevocations.rawValue)
        case .leave: write(AccountsCommandTag.leave.rawValue)
        case .announceHome(let home, let session):
            write(AccountsCommandTag.announceHome.rawValue)
            write(home)
            write(session)
        case .storePart(let part, let region, let session):
            write((part.version == nil ? AccountsCommandTag.storePart : .storeVersionedPart).rawValue)
            if let version = part.version { write(version) }
            write(part)
            write(region)
            write(session)
        case .mergeRevocations(let revocations, let region, let session):
            write(AccountsCommandTag.mergeRevocations.rawValue)
            write(list: revocations)
            write(region)
            write(session)
        case .removeRootKey(let id, let region, let session):
            write(AccountsCommandTag.removeRootKey.rawValue)
            write(id)
            write(region)
            write(session)
        case .finishRejoin(let region, let session):
            write(AccountsCommandTag.finishRejoin.rawValue)
            write(region)
            write(session)
        case .raiseEpoch(let epoch, let region, let session):
            write(AccountsCommandTag.raiseEpoch.rawValue)
            write(epoch)
            write(region)
            write(session)
        case .setReportedHome(let reportedHome, let home):
            write(AccountsCommandTag.setReportedHome.rawValue)
            write(reportedHome)
            write(home)
        case .takePart(let part, let region, let fetchID):
            write(AccountsCommandTag.takePart.rawValue)
            write(part.version)
            write(part)
            write(region)
            write(fetchID)
        }
    }

    /// Writes all members but the version.
    private mutating func write(_ part: AccountPart) {
        write(part.isFirst)
        write(part.isLast)
        write(list: part.rows) { $0.write($1) }
        write(list: part.rootKeys) { $0.write($1) }
    }
}

extension ByteReader {
    mutating func accountsCommand() throws(DecodingFailure) -> AccountsCommand {
        guard let tag = AccountsCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .share: return .share(with: try regionName())
        case .follow: return .follow(try regionName())
        case .replaceAccount: return .replaceAccount
        case .discardLocalRevocations: return .discardLocalRevocations
        case .leave: return .leave
        case .announceHome: return .announceHome(try read(), session: try number())
        case .storePart, .storeVersionedPart:
            let part = try accountPart(version: tag == .storePart ? nil : try read(AccountVersion.self))
            return .storePart(part, from: try regionName(), session: try number())
        case .mergeRevocations:
            return .mergeRevocations(
                try list(max: KeyRevocation.batchSizeMax), from: try regionName(), session: try number())
        case .removeRootKey: return .removeRootKey(try accessKeyID(), from: try regionName(), session: try number())
        case .finishRejoin: return .finishRejoin(from: try regionName(), session: try number())
        case .raiseEpoch: return .raiseEpoch(try number(), from: try regionName(), session: try number())
        case .setReportedHome: return .setReportedHome(try read(), by: try read())
        case .takePart:
            let part = try accountPart(version: try read())
            return .takePart(part, from: try regionName(), fetchID: try flag() ? try number() : nil)
        }
    }

    private mutating func accountPart(version: AccountVersion?) throws(DecodingFailure) -> AccountPart {
        AccountPart(
            isFirst: try flag(), isLast: try flag(),
            rows: try list(max: StateLimits.identityRowsPerChangeMax) { reader throws(DecodingFailure) in
                try reader.identityRow()
            },
            rootKeys: try list(max: StateLimits.identityRowsPerChangeMax) { reader throws(DecodingFailure) in
                try reader.putAccessKey()
            }, version: version)
    }
}

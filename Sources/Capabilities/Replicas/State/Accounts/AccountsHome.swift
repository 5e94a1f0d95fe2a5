package import ByteCodec
internal import State

/// The one region in which shared accounts, with their users, roles, policies and keys, can be changed. A region that
/// does not share accounts has no such row.
package struct AccountsHome: Equatable, Sendable {
    package var region: String
    /// The epoch of the promotion that made `region` the home; 0 if the home never moved. The higher epoch wins if two
    /// regions compete (``PromotionRank``).
    package var promotionEpoch: UInt32 = 0
    /// The regions that the home shares its accounts with. Any of them may take over.
    package var sharedWithRegions: [String] = []
    /// Whether this region was the home until another took over. All accounts in this region then stay read-only, and get
    /// only revocations, until the operator rejoins it to the new home. Not sent to other regions.
    package var isTakenOver = false

    var rank: PromotionRank { PromotionRank(promotionEpoch: promotionEpoch, region: region) }

    package func outranks(_ other: AccountsHome) -> Bool { rank > other.rank }

    /// Whether the region is the home, or one that the home shares its accounts with.
    package func includes(_ name: String) -> Bool { region == name || sharedWithRegions.contains(name) }

    /// Whether to accept `other` as the home: it names the same region, or one of ``sharedWithRegions`` that has taken
    /// over with a higher promotion epoch.
    package func canBeReplaced(by other: AccountsHome) -> Bool {
        other.region == region
            || sharedWithRegions.contains(other.region) && other.promotionEpoch > 0 && other.outranks(self)
    }
}

extension AccountsHome: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            region: try reader.regionName(), promotionEpoch: try reader.number(),
            sharedWithRegions: try reader.regionNames())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(region)
        bytes.write(promotionEpoch)
        bytes.write(list: sharedWithRegions)
    }
}

/// This region's ``AccountsHome``. Unlike commands and messages, it includes ``AccountsHome/isTakenOver``.
struct StoredHome {
    var home: AccountsHome
}

extension StoredHome: RegionRow, SingleRow {
    static let prefix: [UInt8] = [3]
    private static let format: UInt8 = 1

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        home = try reader.read()
        home.isTakenOver = try reader.flag()
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(home)
        bytes.write(home.isTakenOver)
    }
}

/// How a local account relates to the account with the same number in the home region. An account that exists only in
/// this region has no sync state. The raw value is the stored row.
package enum AccountSyncState: UInt8, Sendable {
    /// The account is a read-only copy of the home region's.
    case follows = 1
    /// The local account has users, roles or policies that did not come from the home region. They remain until the
    /// operator replaces them with the home's. `conclave region accounts show` prints this state as `contested`.
    case contested = 2
}

extension AccountSyncState: RegionRow {
    package static let prefix: [UInt8] = [4]

    static func key(of account: AccountID) -> RowKey<Self> { makeKey { $0.write(account) } }
}

package import ByteCodec
import State

/// The one region in which shared accounts, with their users, roles, policies and keys, can be changed. A region that
/// does not share accounts has no such row.
package struct AccountsHome: Equatable, Sendable {
    private static let format: UInt8 = 1

    package var region: String
    /// The epoch of the promotion that made `region` the home; 0 if the home never moved. The higher epoch wins if two
    /// regions compete (``PromotionRank``).
    package var promotionEpoch: UInt32 = 0
    /// The regions that the home shares its accounts with. Any of them may take over.
    package var sharedWithRegions: [String] = []
    /// Whether this region was the home until another took over. All accounts in this region then stay read-only, and get
    /// only revocations, until the operator rejoins it to the new home. Not sent to other regions.
    package var isSuperseded = false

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

    func encode() -> [UInt8] {
        var writer = [Self.format]
        writer.write(self)
        writer.write(isSuperseded)
        return writer
    }
}

extension AccountsHome {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            var home = try reader.accountsHome()
            home.isSuperseded = try reader.flag()
            return home
        }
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

/// Keys in the table `regions`. They sort after the keys of regions and tokens.
extension StateKeys {
    static let accountsHome = ShortBytes { $0.write(UInt8(3)) }
    static let accountSyncStates = ShortBytes { $0.write(UInt8(4)) }
    /// Prefix of the account rows that are staged until the last part of their change arrives.
    static let stagedRows = ShortBytes { $0.write(UInt8(5)) }

    static func accountSyncState(of account: AccountID) -> ShortBytes {
        var key = accountSyncStates
        key.write(account)
        return key
    }

    static func stagedRow(of account: AccountID, _ row: [UInt8]) -> ShortBytes {
        var key = stagedRows
        key.write(account)
        key.write(raw: row)
        return key
    }
}

extension ByteWriter {
    package mutating func write(_ home: AccountsHome) {
        write(home.region)
        write(home.promotionEpoch)
        write(list: home.sharedWithRegions) { $0.write($1) }
    }
}

extension ByteReader {
    package mutating func accountsHome() throws(DecodingFailure) -> AccountsHome {
        AccountsHome(region: try regionName(), promotionEpoch: try number(), sharedWithRegions: try regionNames())
    }
}

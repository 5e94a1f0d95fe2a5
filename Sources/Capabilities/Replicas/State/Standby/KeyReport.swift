package import ByteCodec
package import Crypto
internal import KMS
internal import LMDB
package import State

/// How the standby's key with an alias compares with the primary's. Raw values are stored and sent.
package enum KeyComparison: UInt8, Sendable {
    case matches = 1
    /// The standby has no enabled key with the alias.
    case unusable = 2
    case policyDiffers = 3
    /// The policies are equal, but treat the two regions differently.
    case policyNamesRegion = 4
    case grantsDiffer = 5
    /// The primary's key is disabled or pending deletion.
    case enabledOnlyInStandby = 6
    case tagsDiffer = 7
    /// One of the two keys has an alias that the other lacks.
    case aliasesDiffer = 8
}

package struct KeyDifference: Equatable, Sendable {
    package var account: AccountID
    package var alias: String
    package var comparison: KeyComparison

    package init(account: AccountID, alias: String, comparison: KeyComparison) {
        self.account = account
        self.alias = alias
        self.comparison = comparison
    }
}

/// The result of the last comparison of keys between a primary and its standby. Both store it, sealed, in the table
/// `regions`. Since ``FeatureLevel/v0_10``.
package struct KeyReport: Equatable, Sendable {
    package static let differencesMax = 20
    private static let format: UInt8 = 1

    /// The hash of the rules that selected the compared accounts.
    package var rulesDigest: Digest
    /// The hash of the keys' aliases and states for which the primary has requeued its replicas.
    package var aliasStatesDigest: Digest
    package var differences: [KeyDifference] = []
    /// The number of differences beyond ``differencesMax``.
    package var omittedCount: UInt64 = 0
    /// The first ``differencesMax`` identity policies whose Deny of `kms:Decrypt` would not hold after a promotion.
    package var regionalDenies: [String] = []

    package init(
        rulesDigest: Digest, aliasStatesDigest: Digest, differences: [KeyDifference] = [], omittedCount: UInt64 = 0,
        regionalDenies: [String] = []
    ) {
        self.rulesDigest = rulesDigest
        self.aliasStatesDigest = aliasStatesDigest
        self.differences = differences
        self.omittedCount = omittedCount
        self.regionalDenies = regionalDenies
    }

    package static func digest(of rules: [StandbyRule]) -> Digest {
        var bytes: [UInt8] = []
        bytes.write(list: rules)
        return SHA256.hash(bytes.span.bytes)
    }
}

extension KeyReport: RegionRow {
    /// Shared with the rows of the other region's keys, which have other second bytes.
    package static let prefix: [UInt8] = [23]
    package static let ownPrefixes = StandbyRecord.Direction.allCases.map { prefix + [$0.rawValue] }

    package static func key(_ direction: StandbyRecord.Direction, of region: String) -> RowKey<Self> {
        makeKey {
            $0.write(direction.rawValue)
            $0.write(region)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(rulesDigest: try reader.digest(), aliasStatesDigest: try reader.digest())
        differences = try reader.list(max: Self.differencesMax) { reader throws(DecodingFailure) in
            KeyDifference(
                account: try reader.account(), alias: try reader.text(max: KeyAlias.nameBytesMax),
                comparison: try reader.enumCase())
        }
        omittedCount = try reader.number()
        regionalDenies = try reader.texts(max: Self.differencesMax, bytesMax: 2_048)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(rulesDigest)
        bytes.write(aliasStatesDigest)
        bytes.write(list: differences) {
            $0.write($1.account)
            $0.write($1.alias)
            $0.write($1.comparison.rawValue)
        }
        bytes.write(omittedCount)
        bytes.write(list: regionalDenies)
    }
}

extension StandbyQueries {
    package func keyReport(_ direction: StandbyRecord.Direction, of region: String) throws -> KeyReport? {
        try store.get(KeyReport.key(direction, of: region))
    }
}

extension Transition {
    /// Stores an empty report if there is none, so that ``StandbyKeysChannel`` runs for a region without a rule.
    mutating func enableKeyComparison(with region: String, in txn: inout WriteTransaction) throws {
        let key = KeyReport.key(.outgoing, of: region)
        guard try !store.contains(key, in: txn) else { return }
        let report = KeyReport(rulesDigest: KeyReport.digest(of: []), aliasStatesDigest: SHA256.hash(RawSpan()))
        try put(report, at: key, in: &txn)
    }
}

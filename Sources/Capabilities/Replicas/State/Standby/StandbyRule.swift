package import ByteCodec
internal import LMDB
internal import ParameterStore
internal import Secrets
package import State

/// Selects the present and future resources that are replicated to a standby region. Since ``FeatureLevel/v0_10``.
///
/// A replica whose primary is deleted is kept as replaced for seven days. It is kept for 30 if it has versions that the
/// primary lacks, if it was orphaned and the name is created again, or if the deletion came after a promotion that its
/// region had not followed yet.
package struct StandbyRule: Equatable, Sendable {
    /// Maximum number of rules for one region.
    package static let countMax = 200
    package static let prefixBytesMax = 512

    /// Nil for all accounts.
    package var account: AccountID?
    /// The start of the names; empty for all names.
    package var prefix: String

    package init(account: AccountID? = nil, prefix: String) {
        self.account = account
        self.prefix = prefix
    }

    package func covers(_ resource: ReplicatedResource) -> Bool {
        switch resource {
        case .secret(let key, _): covers(.secret, named: key.name.rawValue, in: key.account)
        case .parameter(let id, _): covers(.parameter, named: id.name.path, in: id.account)
        }
    }

    /// As everywhere else, a parameter's name matches with or without its leading slash.
    package func covers(_ kind: ReplicatedResource.Kind, named name: String, in owner: AccountID) -> Bool {
        guard account == nil || account == owner else { return false }
        return name.utf8.starts(with: prefix.utf8)
            || kind == .parameter && name.utf8.dropFirst().starts(with: prefix.utf8)
    }
}

extension StandbyRule: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(account: try reader.read(), prefix: try reader.text(max: Self.prefixBytesMax))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(account)
        bytes.write(prefix)
    }
}

/// A region's rules, and how far they have been applied to existing resources. Sealed, in the table `regions`.
package struct StandbyRecord: Equatable, Sendable {
    /// The first byte of the row's key, which the region's name follows.
    package enum Direction: UInt8, CaseIterable {
        /// The named region is a standby of this one.
        case outgoing = 19
        /// This region is a standby of the named one, which has announced these rules.
        case incoming = 20
    }

    /// The position of the scan that enrolls existing resources.
    package struct Backfill: Equatable, Sendable {
        var kind = ReplicatedResource.Kind.secret
        /// The row key of the last resource of that kind that was visited.
        var lastKey: [UInt8]?
        package var visitedCount: UInt64 = 0
    }

    package var region: String
    package var rules: [StandbyRule] = []
    /// Nil once all existing resources are enrolled, and for incoming rules.
    package var backfill: Backfill?
    /// Whether a takeover has added rules without enrolling the existing resources.
    package var hasSkippedBackfill = false
    /// The subset of ``rules`` that the region adopted when it took over from this one. Each stays in force here, but
    /// ends with the switch-over back if that region has removed it.
    package internal(set) var handedOverRules: [StandbyRule] = []

    package init(
        region: String, rules: [StandbyRule] = [], backfill: Backfill? = nil, hasSkippedBackfill: Bool = false,
        handedOverRules: [StandbyRule] = []
    ) {
        self.region = region
        self.rules = rules
        self.backfill = backfill
        self.hasSkippedBackfill = hasSkippedBackfill
        self.handedOverRules = handedOverRules
    }

    package func covers(_ resource: ReplicatedResource) -> Bool { rules.contains { $0.covers(resource) } }
}

extension StandbyRecord: RegionRow {
    package static let ownPrefixes = Direction.allCases.map { all($0).bytes }

    static func all(_ direction: Direction) -> RowKey<Self> { makeKey { $0.write(direction.rawValue) } }

    static func key(_ direction: Direction, of region: String) -> RowKey<Self> {
        makeKey {
            $0.write(direction.rawValue)
            $0.write(region)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard (1...4).contains(format) else { throw .unknownValue }
        self.init(region: try reader.regionName(), rules: try reader.standbyRules())
        hasSkippedBackfill = format == 2 || format == 4
        if format >= 3 { handedOverRules = try reader.standbyRules() }
        guard try reader.flag() else { return }
        backfill = Backfill(
            kind: try reader.enumCase(), lastKey: try reader.flag() ? try reader.field() : nil,
            visitedCount: try reader.number())
    }

    /// Formats 2 and 4 mean ``hasSkippedBackfill``. Formats 3 and 4 include ``handedOverRules``.
    package func write(to bytes: inout [UInt8]) {
        let format: UInt8 = (handedOverRules.isEmpty ? 1 : 3) + (hasSkippedBackfill ? 1 : 0)
        bytes.write(format)
        bytes.write(region)
        bytes.write(list: rules)
        if !handedOverRules.isEmpty { bytes.write(list: handedOverRules) }
        bytes.write(optional: backfill) {
            $0.write($1.kind.rawValue)
            $0.write(optional: $1.lastKey) { $0.write(field: $1) }
            $0.write($1.visitedCount)
        }
    }
}

extension ByteReader {
    package mutating func standbyRules() throws(DecodingFailure) -> [StandbyRule] {
        try list(max: StandbyRule.countMax)
    }
}

package import ByteCodec
package import LMDB
package import Rotation
package import State

/// A planned move of this region's primaries to another region. Since ``FeatureLevel/v0_10``.
///
/// The source first fences writes and drains its deliveries. It then demotes its primaries to replicas, and only
/// afterwards names them to the target, which promotes exactly those. So a resource never has two primaries, whatever
/// is lost or repeated on the way. A cluster stores one switch-over, sealed, in the table `regions`.
package struct SwitchOver: Equatable, Sendable {
    /// Numbers are never reused.
    package enum Phase: UInt8, Sendable {
        /// No rotation starts, and running ones finish.
        case quiescing = 1
        /// Writes are refused, and pending changes drain.
        case fenced = 2
        /// The target has everything, and the primaries are handed over. Only a promotion takes them back.
        case handover = 3
        /// Kept so that the command can report the result.
        case completed = 4
    }

    /// The target's answer to ``SwitchOverMessage/prepare``.
    package struct TargetReport: Equatable, Sendable {
        /// The target's history ID. If it changes, the target may have lost what it had confirmed.
        package var historyID: UInt64
        package var highestEpoch: UInt32
        package var refusalReason: TargetRefusalReason?

        package init(historyID: UInt64, highestEpoch: UInt32, refusalReason: TargetRefusalReason? = nil) {
            self.historyID = historyID
            self.highestEpoch = highestEpoch
            self.refusalReason = refusalReason
        }
    }

    private static let format: UInt8 = 1

    package var target: String
    package var id: UInt64
    package var startedAt: Timestamp
    package var phase = Phase.quiescing
    /// What moves. Counted at the start, and again when the handover begins.
    package var scope = SwitchOverScope()
    /// Cleared when writes are fenced, so that the handover depends on a later answer.
    package var report: TargetReport?
    /// The epoch of the target's promotion; 0 before the handover.
    package var epoch: UInt32 = 0
    package var demotedCount: UInt64 = 0
    /// The demoted resources that the target did not take over, because it had deleted or detached their replicas.
    package var refusedCount: UInt64 = 0

    package init(
        target: String, id: UInt64, startedAt: Timestamp, phase: Phase = .quiescing,
        scope: SwitchOverScope = SwitchOverScope(), report: TargetReport? = nil, epoch: UInt32 = 0,
        demotedCount: UInt64 = 0, refusedCount: UInt64 = 0
    ) {
        self.target = target
        self.id = id
        self.startedAt = startedAt
        self.phase = phase
        self.scope = scope
        self.report = report
        self.epoch = epoch
        self.demotedCount = demotedCount
        self.refusedCount = refusedCount
    }

    package var hasBegunHandover: Bool { phase == .handover || phase == .completed }
}

extension SwitchOver.TargetReport: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(historyID: try reader.number(), highestEpoch: try reader.number())
        switch try reader.number(UInt8.self) {
        case 0: break
        case 1: refusalReason = .hasOwnSwitchOver
        case 2: refusalReason = .isPaused
        case 3: refusalReason = .accountsNotShared
        case 4: refusalReason = .contestedAccount(try reader.account())
        case 5: refusalReason = .accountBehind(try reader.account())
        case 6: refusalReason = .notPaired(with: try reader.regionName())
        case 7: refusalReason = .functionBehind(try reader.read())
        case 8:
            refusalReason = .functionUnusable(
                try reader.read(), problem: try reader.text(max: TargetRefusalReason.problemBytesMax))
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(historyID)
        bytes.write(highestEpoch)
        switch refusalReason {
        case nil: bytes.write(UInt8(0))
        case .hasOwnSwitchOver: bytes.write(UInt8(1))
        case .isPaused: bytes.write(UInt8(2))
        case .accountsNotShared: bytes.write(UInt8(3))
        case .contestedAccount(let account):
            bytes.write(UInt8(4))
            bytes.write(account)
        case .accountBehind(let account):
            bytes.write(UInt8(5))
            bytes.write(account)
        case .notPaired(let region):
            bytes.write(UInt8(6))
            bytes.write(region)
        case .functionBehind(let key):
            bytes.write(UInt8(7))
            bytes.write(key)
        case .functionUnusable(let key, let problem):
            bytes.write(UInt8(8))
            bytes.write(key)
            bytes.write(problem)
        }
    }
}

extension SwitchOver: RegionRow, SingleRow {
    package static let prefix: [UInt8] = [24]

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            target: try reader.regionName(), id: try reader.number(), startedAt: try reader.timestamp(),
            phase: try reader.enumCase(),
            scope: SwitchOverScope(
                secretCount: try reader.number(), parameterCount: try reader.number(), movesHome: try reader.flag(),
                followingRegions: try reader.pairedRegionNames()),
            report: try reader.read(), epoch: try reader.number(),
            demotedCount: try reader.number(), refusedCount: try reader.number())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(target)
        bytes.write(id)
        bytes.write(startedAt)
        bytes.write(phase.rawValue)
        bytes.write(scope.secretCount)
        bytes.write(scope.parameterCount)
        bytes.write(scope.movesHome)
        bytes.write(list: scope.followingRegions)
        bytes.write(report)
        bytes.write(epoch)
        bytes.write(demotedCount)
        bytes.write(refusedCount)
    }
}

/// What a switch-over moves.
package struct SwitchOverScope: Equatable, Sendable {
    package var secretCount: UInt64 = 0
    package var parameterCount: UInt64 = 0
    package var movesHome = false
    /// Third regions that have replicas or accounts from the source, and must follow the target.
    package var followingRegions: [String] = []

    package init(
        secretCount: UInt64 = 0, parameterCount: UInt64 = 0, movesHome: Bool = false, followingRegions: [String] = []
    ) {
        self.secretCount = secretCount
        self.parameterCount = parameterCount
        self.movesHome = movesHome
        self.followingRegions = followingRegions
    }

    var isEmpty: Bool { secretCount == 0 && parameterCount == 0 && !movesHome }
}

/// Why the target cannot take over.
package enum TargetRefusalReason: Equatable, Sendable {
    case hasOwnSwitchOver
    /// The target has paused the source, as after a restore.
    case isPaused
    /// The target does not have the same home of the accounts.
    case accountsNotShared
    case contestedAccount(AccountID)
    /// The target lacks the account, or some of its changes.
    case accountBehind(AccountID)
    case notPaired(with: String)
    /// The target lacks a rotation function, or its last change.
    case functionBehind(FunctionKey)
    /// The function's rotations would fail or stay dormant in the target. The text has the cause and the fix.
    case functionUnusable(FunctionKey, problem: String)

    package static let problemBytesMax = 8_192
}

/// Notes in the target that a switch-over is under way. The target then reports a finding, and accepts the
/// functions of ordinary replicas.
package struct IncomingSwitchOver: Equatable, Sendable {
    private static let format: UInt8 = 1

    package var source: String
    package var startedAt: Timestamp

    package init(source: String, startedAt: Timestamp) {
        self.source = source
        self.startedAt = startedAt
    }
}

extension IncomingSwitchOver: RegionRow {
    package static let prefix: [UInt8] = [25]

    package static func key(of source: String) -> RowKey<Self> { makeKey { $0.write(source) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(source: try reader.regionName(), startedAt: try reader.timestamp())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(source)
        bytes.write(startedAt)
    }
}

extension SecretReplication.Origin {
    /// The request index of a primary that a switch-over has demoted, until the new primary's first delivery. Unlike a
    /// rejoined primary, whose index is 0, it has all of the new primary's data, so a promotion can take it back.
    package static let demotedRequestIndex = UInt64.max

    package var isDemoted: Bool { requestIndex == Self.demotedRequestIndex }
}

extension SecretReplication {
    package func isDemoted(to region: String) -> Bool {
        guard case .replica(let origin) = self else { return false }
        return origin.region == region && origin.isDemoted
    }
}

extension ByteReader {
    /// Reads a list of region names. The number of pairings has no limit, so only the input's size bounds it.
    package mutating func pairedRegionNames() throws(DecodingFailure) -> [String] {
        try texts(max: Int(UInt16.max), bytesMax: StateLimits.regionBytesMax)
    }
}

extension StandbyQueries {
    /// Returns the switch-over that is under way, if any.
    package func activeSwitchOver() throws -> SwitchOver? {
        try store.environment.read { txn in try activeSwitchOver(in: txn) }
    }

    package func activeSwitchOver(in txn: borrowing some Transaction & ~Copyable) throws -> SwitchOver? {
        try store.get(SwitchOver.key, in: txn).flatMap { $0.phase == .completed ? nil : $0 }
    }

    /// Returns the resource's replica in `target` if a switch-over moves its primary there.
    ///
    /// Neither secret of a cross-account pair moves, since only this region knows their link and enforces it.
    package func movingReplica(
        of number: UInt64, _ replication: SecretReplication?, to target: String,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> SecretReplication.Replica? {
        guard let replica = replication?.replicas.first(where: { $0.region == target }) else { return nil }
        return try store.tables.regions.raw.contains(AccountLink.key(number).span.bytes, in: txn) ? nil : replica
    }
}

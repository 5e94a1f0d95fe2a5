package import ByteCodec
import Keyring
import Raft
package import State

extension BackupRecord: StateRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("backups".utf8)
    static let key = makeKey { _ in }
    /// The key of the record that a restore has dropped. The row exists until the operator sets a schedule.
    static let keyBeforeRestore = makeKey { $0 += "BeforeRestore".utf8 }

    private static let format: UInt8 = 1
    /// The same fields, for a schedule that ships no changes.
    private static let snapshotsOnlyFormat: UInt8 = 2

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        schedule = try reader.read()
        guard format == Self.format || format == Self.snapshotsOnlyFormat && schedule != nil else {
            throw .unknownValue
        }
        schedule?.isContinuous = format == Self.format
        scheduledAt = try reader.read()
        saveProgress = try reader.read()
        drillProgress = try reader.read()
        seals = try reader.list(max: StateLimits.nodeSealsMax)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(schedule?.isContinuous == false ? Self.snapshotsOnlyFormat : Self.format)
        bytes.write(schedule)
        bytes.write(scheduledAt)
        bytes.write(saveProgress)
        bytes.write(drillProgress)
        bytes.write(list: seals)
    }
}

/// Omits ``isContinuous``, which the record's format or the command's tag encodes.
extension BackupSchedule: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(intervalSeconds: try reader.number(), keptCount: try reader.number())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(intervalSeconds)
        bytes.write(keptCount)
    }
}

extension BackupRecord.Progress: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        lastSuccessAt = try reader.read()
        failure = try reader.optional { reader throws(DecodingFailure) in
            Failure(at: try reader.read(), reason: try reader.text(max: StateLimits.backupFailureBytesMax))
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(lastSuccessAt)
        bytes.write(optional: failure) {
            $0.write($1.at)
            $0.write($1.reason)
        }
    }
}

extension BackupRecord.NodeSeal: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        node = NodeID(try reader.number())
        seal = RootSeal(
            kind: try reader.text(max: StateLimits.sealKindBytesMax),
            wrappedKey: try reader.field(max: StateLimits.wrappedRootKeyBytesMax))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(node.raw)
        bytes.write(seal.kind)
        bytes.write(field: seal.wrappedKey)
    }
}

/// The byte after the tag of a backup command. Numbers are never reused.
private enum BackupCommandTag: UInt8, ByteCodable {
    case setSchedule = 1
    case succeeded = 2
    case failed = 3
    case registerSeal = 4
    case setSnapshotsOnlySchedule = 5
    case startSeries = 6
    case flush = 7
    case recordForeignWriter = 8
}

extension BackupCommand {
    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.read(BackupCommandTag.self) {
        case .setSchedule: self = .setSchedule(try reader.read())
        case .setSnapshotsOnlySchedule:
            var schedule: BackupSchedule = try reader.read()
            schedule.isContinuous = false
            self = .setSchedule(schedule)
        case .startSeries: self = .startSeries
        case .flush: self = .flush
        case .recordForeignWriter: self = .recordForeignWriter(seriesStart: try reader.read())
        case .succeeded: self = .succeeded(try reader.enumCase())
        case .failed: self = .failed(try reader.enumCase(), try reader.text(max: StateLimits.backupFailureBytesMax))
        case .registerSeal:
            let nodeSeal: BackupRecord.NodeSeal = try reader.read()
            self = .registerSeal(nodeSeal.node, nodeSeal.seal)
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .setSchedule(let schedule?) where !schedule.isContinuous:
            bytes.write(BackupCommandTag.setSnapshotsOnlySchedule)
            bytes.write(schedule)
        case .startSeries: bytes.write(BackupCommandTag.startSeries)
        case .flush: bytes.write(BackupCommandTag.flush)
        case .recordForeignWriter(let start):
            bytes.write(BackupCommandTag.recordForeignWriter)
            bytes.write(start)
        case .setSchedule(let schedule):
            bytes.write(BackupCommandTag.setSchedule)
            bytes.write(schedule)
        case .succeeded(let work):
            bytes.write(BackupCommandTag.succeeded)
            bytes.write(work.rawValue)
        case .failed(let work, let reason):
            bytes.write(BackupCommandTag.failed)
            bytes.write(work.rawValue)
            bytes.write(reason)
        case .registerSeal(let node, let seal):
            bytes.write(BackupCommandTag.registerSeal)
            bytes.write(BackupRecord.NodeSeal(node: node, seal: seal))
        }
    }
}

import ByteCodec
import Keyring
import Raft
import State

extension BackupRecord {
    private static let format: UInt8 = 1
    /// The same fields, for a schedule that ships no changes.
    private static let snapshotsOnlyFormat: UInt8 = 2

    func encode() -> [UInt8] {
        var writer = [UInt8](capacity: 512)
        writer.write(schedule?.isContinuous == false ? Self.snapshotsOnlyFormat : Self.format)
        writer.write(optional: schedule) { $0.write($1) }
        writer.write(optional: scheduledAt) { $0.write($1) }
        writer.write(saveProgress)
        writer.write(drillProgress)
        writer.write(list: seals) {
            $0.write($1.node.raw)
            $0.write($1.seal)
        }
        return writer
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            let format = try reader.number(UInt8.self)
            var record = BackupRecord()
            record.schedule = try reader.optional { reader throws(DecodingFailure) in try reader.backupSchedule() }
            guard format == Self.format || format == Self.snapshotsOnlyFormat && record.schedule != nil else {
                throw .unknownValue
            }
            record.schedule?.isContinuous = format == Self.format
            record.scheduledAt = try reader.optional { reader throws(DecodingFailure) in try reader.timestamp() }
            record.saveProgress = try reader.backupProgress()
            record.drillProgress = try reader.backupProgress()
            record.seals = try reader.list(max: StateLimits.nodeSealsMax) { reader throws(DecodingFailure) in
                NodeSeal(node: NodeID(try reader.number()), seal: try reader.rootSeal())
            }
            return record
        }
    }
}

/// The first byte of an encoded backup command. Numbers are never reused.
private enum BackupCommandTag: UInt8 {
    case setSchedule = 1
    case succeeded = 2
    case failed = 3
    case registerSeal = 4
    case setSnapshotsOnlySchedule = 5
    case startTimeline = 6
    case flush = 7
}

extension ByteWriter {
    mutating func write(_ command: BackupCommand) {
        switch command {
        case .setSchedule(let schedule?) where !schedule.isContinuous:
            write(BackupCommandTag.setSnapshotsOnlySchedule.rawValue)
            write(schedule)
        case .startTimeline: write(BackupCommandTag.startTimeline.rawValue)
        case .flush: write(BackupCommandTag.flush.rawValue)
        case .setSchedule(let schedule):
            write(BackupCommandTag.setSchedule.rawValue)
            write(optional: schedule) { $0.write($1) }
        case .succeeded(let work):
            write(BackupCommandTag.succeeded.rawValue)
            write(work.rawValue)
        case .failed(let work, let reason):
            write(BackupCommandTag.failed.rawValue)
            write(work.rawValue)
            write(reason)
        case .registerSeal(let node, let seal):
            write(BackupCommandTag.registerSeal.rawValue)
            write(node.raw)
            write(seal)
        }
    }

    fileprivate mutating func write(_ schedule: BackupSchedule) {
        write(schedule.intervalSeconds)
        write(schedule.keptCount)
    }

    fileprivate mutating func write(_ progress: BackupRecord.Progress) {
        write(optional: progress.lastSuccessAt) { $0.write($1) }
        write(optional: progress.failure) {
            $0.write($1.at)
            $0.write($1.reason)
        }
    }

    fileprivate mutating func write(_ seal: RootSeal) {
        write(seal.kind)
        write(field: seal.wrappedKey)
    }
}

extension ByteReader {
    mutating func backupCommand() throws(DecodingFailure) -> BackupCommand {
        guard let tag = BackupCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .setSchedule:
            return .setSchedule(try optional { reader throws(DecodingFailure) in try reader.backupSchedule() })
        case .setSnapshotsOnlySchedule:
            var schedule = try backupSchedule()
            schedule.isContinuous = false
            return .setSchedule(schedule)
        case .startTimeline: return .startTimeline
        case .flush: return .flush
        case .succeeded: return .succeeded(try backupWork())
        case .failed: return .failed(try backupWork(), try text(max: StateLimits.backupFailureBytesMax))
        case .registerSeal: return .registerSeal(NodeID(try number()), try rootSeal())
        }
    }

    fileprivate mutating func backupSchedule() throws(DecodingFailure) -> BackupSchedule {
        BackupSchedule(intervalSeconds: try number(), keptCount: try number())
    }

    fileprivate mutating func backupWork() throws(DecodingFailure) -> BackupJob {
        guard let work = BackupJob(rawValue: try number()) else { throw .unknownValue }
        return work
    }

    fileprivate mutating func backupProgress() throws(DecodingFailure) -> BackupRecord.Progress {
        BackupRecord.Progress(
            lastSuccessAt: try optional { reader throws(DecodingFailure) in try reader.timestamp() },
            failure: try optional { reader throws(DecodingFailure) in
                .init(at: try reader.timestamp(), reason: try reader.text(max: StateLimits.backupFailureBytesMax))
            })
    }

    fileprivate mutating func rootSeal() throws(DecodingFailure) -> RootSeal {
        RootSeal(
            kind: try text(max: StateLimits.sealKindBytesMax),
            wrappedKey: try field(max: StateLimits.wrappedRootKeyBytesMax))
    }
}

import ByteCodec
import LMDB
import Testing

@testable import Replicas
@testable import Rotation
@testable import State
@testable import StateSupport

@Suite("The record of a recovery")
struct RecoveryRecordTests {
    private static let newerBackup = RevertRecord.NewerBackup(
        series: "s", sharedIndex: 2, from: time(8), until: time(9))
    private static let backupLoss = RecoveryChange.recordLoss(.backup(newerBackup))
    private static let regionLoss = RecoveryChange.recordLoss(.region("b", isContested: false))
    private static let record = RecoveryRecord(
        isSalvage: false, recoveredAt: time(1), committedIndex: 2,
        backup: .init(
            fork: .init(timeline: TimelineID(rawValue: 3), committedIndex: 2, lastIndex: 4, lastTerm: 5),
            seriesStart: time(6), lastSnapshotAt: nil))

    private let cluster: RegionFixture
    private var store: StateStore { cluster.store }

    init() throws {
        cluster = try RegionFixture("a")
        try cluster.pair(with: RegionFixture("b"))
    }

    private static func time(_ milliseconds: Int64) -> Timestamp { Timestamp(millisecondsSince1970: milliseconds) }

    private func apply(_ changes: RecoveryChange...) throws {
        for change in changes { #expect(try cluster.fixture.apply(.recovery(change)) == .done) }
    }

    @Test(
        "no change has an effect without a record",
        arguments: [.recordComparison(until: time(7)), backupLoss, regionLoss, .giveUpBackup, .reopenComparison])
    func withoutRecord(change: RecoveryChange) throws {
        try apply(change)
        #expect(try store.recoveryRecord() == nil)
        #expect(try store.revert() == nil)
        #expect(try store.timeline() == .founding)
    }

    @Test("the backup is uncompared until a comparison, and again when that is reopened")
    func comparison() throws {
        try apply(.begin(Self.record))
        #expect(try store.recoveryRecord()?.isBackupUncompared == true)
        try apply(.recordComparison(until: Self.time(7)))
        #expect(try store.recoveryRecord()?.backup?.comparedUntil == Self.time(7))
        #expect(try store.recoveryRecord()?.isBackupUncompared == false)
        try apply(.reopenComparison)
        #expect(try store.recoveryRecord() == Self.record)
        // The next recovery replaces the record.
        try apply(.recordComparison(until: Self.time(7)), .begin(Self.record))
        #expect(try store.recoveryRecord() == Self.record)
        #expect(try store.timeline() == .founding)
    }

    @Test("a backup that is given up stays so, and reverts nothing")
    func givingUp() throws {
        try apply(.begin(Self.record), .giveUpBackup, .recordComparison(until: Self.time(7)))
        var expected = Self.record
        expected.backup = nil
        #expect(try store.recoveryRecord() == expected)
        #expect(try store.revert() == nil)
    }

    @Test("a loss reverts the cluster once, and only the backup's own ends the search there")
    func losses() throws {
        try apply(.begin(Self.record), Self.regionLoss)
        let timeline = try store.timeline()
        #expect(timeline.role == .copy)
        #expect(timeline.ancestors == [TimelinePosition(timeline: .founding, index: Self.record.committedIndex)])
        #expect(try store.replicas.region("b")?.isPaused == true)
        #expect(try store.recoveryRecord()?.hasFoundLoss == true)
        #expect(try store.recoveryRecord()?.isBackupUncompared == true)

        try cluster.fixture.apply(Command(TimelineCommand.acceptRevert(backup: nil))).throwIfRefused()
        try apply(Self.backupLoss)
        let revert = try #require(try store.revert())
        #expect(revert.region == "b" && revert.backup == Self.newerBackup && !revert.isAccepted)
        #expect(try store.recoveryRecord()?.backup == nil)
        #expect(try store.timeline() == timeline)
    }

    @Test("the resume ends the loss, so that a later revert is not put down to the recovery")
    func resume() throws {
        try apply(.begin(Self.record), Self.regionLoss)
        let resume = Command(FunctionCommand.resumeAllRotations)
        #expect(try cluster.fixture.apply(resume) == .failed(.expired))
        try cluster.fixture.apply(Command(TimelineCommand.acceptRevert(backup: nil))).throwIfRefused()
        #expect(try cluster.fixture.apply(resume) == .done)
        #expect(try store.revert() == nil)
        #expect(try store.recoveryRecord() == Self.record)
    }

    @Test("a loss reverts a salvaged copy too, on its own timeline")
    func lossInCopy() throws {
        try store.separateFromOriginal(isSalvaged: true)
        let timeline = try store.timeline()
        try apply(.begin(Self.record), Self.backupLoss)
        #expect(try store.revert()?.backup == Self.newerBackup)
        #expect(try store.recoveryRecord()?.hasFoundLoss == true)
        #expect(try store.timeline() == timeline)
    }

    @Test("a superseded cluster records no loss", arguments: [backupLoss, regionLoss])
    func lossInSupersededCluster(loss: RecoveryChange) throws {
        try apply(.begin(Self.record))
        try cluster.fixture.apply(Command(SuccessionCommand.recordVerdict(region: "b", .superseded, on: .founding)))
        #expect(try cluster.fixture.apply(.recovery(loss)) == .failed(.refusal(TimelineFailure())))
        #expect(try store.timeline().role == .superseded)
        #expect(try store.revert() == nil)
        #expect(try store.recoveryRecord() == Self.record)
    }

    @Test("a restore drops the record")
    func restore() throws {
        try apply(.begin(Self.record), Self.regionLoss)
        try store.separateFromOriginal()
        #expect(try store.recoveryRecord() == nil)
        #expect(try store.revert() == nil)
    }

    @Test("a replica replaces the survivor's uncommitted entries only as far as it has got")
    func uncommittedEntries() throws {
        var record = Self.record
        record.uncommittedEnd = TimelinePosition(timeline: .founding, index: 4)
        try cluster.fixture.apply(Command(TimelineCommand.forkAfterRecovery(commitIndex: 2)))
        try apply(.begin(record))
        func lastIndex(_ index: UInt64, on timeline: TimelineID = .founding) throws -> UInt64 {
            let position = TimelinePosition(timeline: timeline, index: index)
            return try store.environment.read { try store.recovery.lastIndex(precedingReplicaAt: position, in: $0) }
        }
        #expect(try [1, 3, 4, 9, .max].map { try lastIndex($0) } == [2, 3, 4, 4, 2])
        #expect(try lastIndex(9, on: TimelineID(rawValue: 7)) == 2)
    }

    @Test("the row and the commands keep their bytes")
    func encodings() throws {
        func number(_ value: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, value] }
        func bytes(_ parts: [UInt8]...) -> [UInt8] { parts.flatMap { $0 } }
        var compared = Self.record
        (compared.isSalvage, compared.hasFoundLoss) = (true, true)
        compared.backup?.seriesStart = nil
        compared.backup?.lastSnapshotAt = Self.time(7)
        compared.backup?.comparedUntil = Self.time(8)
        compared.uncommittedEnd = TimelinePosition(timeline: TimelineID(rawValue: 3), index: 4)
        let end = bytes(number(3), number(4))
        var withoutBackup = Self.record
        withoutBackup.backup = nil
        let fork = bytes(number(3), number(2), number(4), number(5))
        let rows: [(RecoveryRecord, [UInt8])] = [
            (Self.record, bytes([1, 0], number(1), number(2), [1], fork, [1], number(6), [0, 0, 0, 0])),
            (
                compared,
                bytes([1, 1], number(1), number(2), [1], fork, [0, 1], number(7), [1], number(8), [1, 1], end)
            ),
            (withoutBackup, bytes([1, 0], number(1), number(2), [0, 0, 0])),
        ]
        for (record, expected) in rows {
            #expect(record.encoded == expected)
            #expect(try RecoveryRecord(decoding: expected.span.bytes) == record)
        }
        #expect(RecoveryRecord.prefix == Array("recoveryChecks".utf8))

        let changes: [(RecoveryChange, [UInt8])] = [
            (.begin(Self.record), [1] + rows[0].1), (.recordComparison(until: Self.time(7)), [2] + number(7)),
            (Self.backupLoss, bytes([3, 1, 1, 0x73], number(2), number(8), number(9))),
            (Self.regionLoss, [3, 2, 1, 0x62, 0]), (.giveUpBackup, [4]), (.reopenComparison, [5]),
        ]
        for (change, expected) in changes {
            var written: [UInt8] = []
            TimelineCommand.recovery(change).write(to: &written)
            #expect(written == [50, 5] + expected)
            #expect(try RecoveryChange(decoding: expected.span.bytes) == change)
        }
        let unknown: [UInt8] = [0]
        #expect(throws: DecodingFailure.unknownValue) { try RecoveryChange(decoding: unknown.span.bytes) }
    }
}

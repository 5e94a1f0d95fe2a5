import Keyring
import Testing

import struct Raft.NodeID

@testable import Backups
@testable import Seals

@testable import State
@testable import StateSupport

@Suite("The replicated backup record")
struct BackupRecordTests {
    private func seal(_ node: UInt64, _ key: UInt8) -> BackupCommand {
        .registerSeal(NodeID(node), RootSeal(kind: "file", wrappedKey: [key]))
    }

    @Test("a failure is kept until that work succeeds or the schedule is set again")
    func failures() {
        var record = BackupRecord()
        let monday = StoreFixture.start
        let tuesday = StoreFixture.start.adding(milliseconds: StoreFixture.dayMilliseconds)
        record.apply(by: .setSchedule(BackupSchedule(intervalSeconds: 60, keptCount: 2)), at: monday)
        record.apply(by: .succeeded(.save), at: monday)
        record.apply(by: .failed(.save, "full"), at: tuesday)
        record.apply(by: .succeeded(.drill), at: tuesday)
        #expect(record.saveProgress.lastSuccessAt == monday && record.saveProgress.failure?.reason == "full")
        record.apply(by: .setSchedule(BackupSchedule(intervalSeconds: 60, keptCount: 1)), at: tuesday)
        #expect(
            record.saveProgress.failure == nil && record.saveProgress.lastSuccessAt == monday
                && record.scheduledAt == monday)
    }

    @Test("re-enabling the schedule resets the last save")
    func beginning() {
        var record = BackupRecord()
        let schedule = BackupSchedule(intervalSeconds: 60, keptCount: 2)
        let later = StoreFixture.start.adding(milliseconds: 60_000)
        for command: BackupCommand in [.setSchedule(schedule), .succeeded(.save), .setSchedule(nil)] {
            record.apply(by: command, at: StoreFixture.start)
        }
        record.apply(by: .setSchedule(nil), at: later)
        #expect(
            record.saveProgress.lastSuccessAt == StoreFixture.start && record.scheduledAt == StoreFixture.start,
            "its newest snapshot can still be proved")
        record.apply(by: .setSchedule(schedule), at: later)
        #expect(record.saveProgress.lastSuccessAt == nil && record.scheduledAt == later)
    }

    @Test("a restored cluster does not inherit the schedule")
    func restored() throws {
        let fixture = try StoreFixture(schema: Schema([SealsState.description, BackupsState.description]))
        _ = try fixture.createCluster()
        try fixture.apply(.backups(.setSchedule(BackupSchedule(intervalSeconds: 60, keptCount: 2))))
        _ = try fixture.cluster(.refound(by: .newcomer(.of("new"))))
        #expect(try fixture.store.backups.record() == BackupRecord())
    }

    @Test("a recovery continues the schedule on a new backup series")
    func recovered() throws {
        let fixture = try StoreFixture(schema: Schema([SealsState.description, BackupsState.description]))
        _ = try fixture.createCluster()
        let schedule = BackupSchedule(intervalSeconds: 60, keptCount: 2, isContinuous: false)
        try fixture.apply(.backups(.setSchedule(schedule)))
        try fixture.apply(.backups(.succeeded(.save)))
        let before = try fixture.store.backups.record()
        _ = try fixture.cluster(.refound(by: .survivor(NodeID(1))))
        let after = try fixture.store.backups.record()
        #expect(after.schedule == schedule && after.scheduledAt != before.scheduledAt)
        #expect(after.saveProgress.lastSuccessAt == nil)
    }

    @Test("the latest seal of each current member is kept")
    func seals() throws {
        let fixture = try StoreFixture(schema: Schema([SealsState.description, BackupsState.description]))
        _ = try fixture.createCluster()
        _ = try fixture.createToken("t")
        _ = try fixture.admit("second", token: "t")
        for command in [seal(2, 20), seal(1, 10), seal(9, 90), seal(2, 21)] { try fixture.apply(.backups(command)) }
        #expect(try fixture.store.backups.rootSeals(of: fixture.store.keyring).map(\.wrappedKey) == [[10], [21]])
        _ = try fixture.cluster(.removeNode(NodeID(1)))
        #expect(try fixture.store.backups.rootSeals(of: fixture.store.keyring).map(\.wrappedKey) == [[21]])
    }
}

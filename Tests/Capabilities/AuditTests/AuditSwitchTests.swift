import Testing

@testable import AuditTrail
@testable import State
@testable import StateSupport

@Suite("Turning the audit trail on and off")
struct AuditSwitchTests {
    @Test("the command and the row have a stable encoding")
    func formats() {
        var command = [UInt8]()
        var row = [UInt8]()
        SetAuditSwitch(isOn: true, by: nil).write(to: &command)
        AuditSwitch(isOn: false, changedAt: Timestamp(millisecondsSince1970: 2), changedAtIndex: 3, changedBy: nil)
            .write(to: &row)
        #expect(command == [30, 1, 0])
        #expect(row == [1, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 0])
    }

    @Test("only a change sets the time and the author")
    func repetition() throws {
        let state = try StoreFixture()
        #expect(try state.store.auditSwitch() == nil)
        let rows = try [(false, "ann"), (false, "bob"), (true, "eve")].map { isOn, author in
            #expect(try state.apply(.setAuditSwitch(SetAuditSwitch(isOn: isOn, by: author))) == .done)
            return try #require(try state.store.auditSwitch())
        }
        #expect(rows.map(\.changedBy) == ["ann", "ann", "eve"] && rows.map(\.isOn) == [false, false, true])
        #expect(rows[0] == rows[1] && rows[2].changedAtIndex > rows[1].changedAtIndex)
    }

    @Test("calls are audited until a majority confirms that auditing is off")
    func lease() {
        let recording = RecordingState(isForcedOn: false)
        #expect(recording.isRecordingCalls && !recording.isOn)
        recording.switchOff(confirmedAfter: .now)
        #expect(!recording.isRecordingCalls && !recording.isOn)
        recording.switchOn()
        #expect(recording.isRecordingCalls && recording.isOn)
    }

    @Test("a clean check does not clear damage found while it was running")
    func damage() {
        let damage = KnownDamage()
        damage.beginCheck()
        damage.report()
        damage.endCheck(foundDamage: false)
        #expect(damage.isKnown)
        damage.beginCheck()
        damage.endCheck(foundDamage: false)
        #expect(!damage.isKnown)
    }
}

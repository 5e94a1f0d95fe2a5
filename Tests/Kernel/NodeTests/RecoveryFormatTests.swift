import ByteCodec
import Raft
import RecoveryRules
import Testing

@testable import Node
@testable import State

/// The bytes that the two sides of a `cluster recover` send and store.
struct RecoveryFormatTests {
    private let recovery = MajorityRecovery(
        time: Timestamp(millisecondsSince1970: 9), survivor: NodeID(1), timeline: TimelineID(rawValue: 7),
        lastEntry: EntryID(term: Term(2), index: LogIndex(6)), commit: LogIndex(5))
    private var recoveryBytes: [UInt8] { numbers(9, 1, 7, 2, 6, 5) }

    private func numbers(_ values: UInt8...) -> [UInt8] { values.flatMap { [0, 0, 0, 0, 0, 0, 0, $0] } }

    @Test func aNoteHasItsLayoutAndMayGrow() {
        let note = RecoveryNote(
            timelines: [TimelineID(rawValue: 7)], condition: .superseded,
            notice: .init(recovery: recovery, claimsPlace: true), isCall: true)
        let bytes: [UInt8] = [[1], numbers(7), [2, 1], recoveryBytes, [1, 0, 1]].flatMap(\.self)
        #expect(note.encoded == bytes)
        #expect(RecoveryNote(received: bytes + [42]) == note)
        #expect((0..<bytes.count).allSatisfy { RecoveryNote(received: Array(bytes.prefix($0))) == nil })
    }

    @Test func aConditionOfALaterReleaseIsUnknown() {
        #expect(RecoveryNote(received: [0, 99, 0, 0])?.condition == .unknown)
    }

    @Test func theRowHasItsLayout() throws {
        var row = FormerMembersRow()
        row.recoveries = [recovery]
        row.acknowledge([ReturnedMember(node: NodeID(2), recoveredAt: recovery.time, condition: .alone)])
        row.record(ReturnedMember(node: NodeID(3), recoveredAt: recovery.time, condition: .serving), at: recovery.time)
        row.steppedDownFor = [Timestamp(millisecondsSince1970: 4)]
        let bytes: [UInt8] = [
            [1, 1], recoveryBytes, [1, 1], numbers(3, 9), [3], numbers(9), [1], numbers(2, 9), [1, 1], numbers(4),
        ].flatMap(\.self)
        #expect(row.encoded == bytes)
        #expect(try FormerMembersRow(decoding: bytes.span.bytes) == row)
    }
}

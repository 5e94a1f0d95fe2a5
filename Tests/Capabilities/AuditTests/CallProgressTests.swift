import Testing

@testable import Audit

@testable import AuditRecords

@Suite("Whether a call with a pending record may still write it")
struct CallProgressTests {
    /// Returns a call's progress in a process that started at time 1,000,000 with 10 records.
    private func progress(
        at time: Int64, age: Int64, after count: UInt64 = 11, by caller: String = "Root", hasMissed: Bool = false
    ) -> CallProgress {
        var fields = AuditFields(.write, operation: "X")
        fields.add(.callerType, caller)
        return CallProgress(
            of: AuditRecord(fields, at: time), after: count, trailAtStartup: (10, 1_000_000),
            hasMissedRecords: hasMissed,
            now: time + age)
    }

    @Test("a client's call first awaits its receipt, is then searched for, and finally times out")
    func ages() {
        #expect(
            [1_999, 2_000, 19_999, 20_000].map { progress(at: 1_000_001, age: $0) } == [
                .awaitingReceipt, .awaitingRecord, .awaitingRecord, .finished,
            ])
    }

    @Test("an operator's call is searched for at once, and has ten minutes unless a record was missed")
    func operators() {
        #expect(
            [0, 599_999, 600_000].map { progress(at: 1_000_001, age: $0, by: "Operator") } == [
                .awaitingRecord, .awaitingRecord, .finished,
            ])
        #expect(progress(at: 1_000_001, age: 20_000, by: "Operator", hasMissed: true) == .finished)
    }

    @Test("only a call from an earlier process is over, even if the clock went back or no record was written")
    func processes() {
        #expect(progress(at: 999_999, age: 2, after: 10) == .finished)
        #expect(progress(at: 900_000, age: 2, after: 11) == .awaitingReceipt)
        #expect(progress(at: 1_000_000, age: 2, after: 10) == .awaitingReceipt)
    }
}

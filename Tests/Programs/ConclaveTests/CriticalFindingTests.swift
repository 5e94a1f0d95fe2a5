import State
import Testing

@testable import Notifications
@testable import Operator
@testable import conclave

struct CriticalFindingTests {
    private func announcedCodes(_ observation: Observation) -> [String] {
        let time = Timestamp(millisecondsSince1970: 0)
        let start = ContinuousClock.now
        var planner = MessagePlanner(state: DeliveryState(), timing: Timing(), receiverAddedAt: time)
        for second in [0, 10, 20] { planner.update(with: observation, at: start + .seconds(second), time: time) }
        return planner.state.pendingMessage?.events.compactMap { $0.finding?.code } ?? []
    }

    /// Takes every code, since a finding can override the severity of its code.
    @Test func `every critical finding is announced with and without a leader`() {
        for code in Conclave.findingCodes.map({ $0.rawValue }) {
            let report = StatusReport(findings: [Finding(existingCode: code, severity: .critical, text: "", advice: "")]
            )
            let isOutage = ["no-leader", "no-majority"].contains(code)
            #expect(announcedCodes(Observation(withoutLeader: report, seenBy: 1)) == [code])
            #expect(announcedCodes(Observation(withLeader: report)) == (isOutage ? [] : [code]))
        }
    }
}

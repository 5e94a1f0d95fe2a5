import CommandLine
import Operator
import State
import Testing

@testable import Notifications

/// Polls a planner every two seconds of simulated time, with the default timing.
struct Timeline {
    static let addedAt = Timestamp(millisecondsSince1970: 1_000)

    var planner = MessagePlanner(state: DeliveryState(), timing: Timing(), receiverAddedAt: Self.addedAt)
    var isReceiverUp = true
    private let start = ContinuousClock.now
    private var second: Int64 = 0

    /// Returns the messages that the receiver accepts meanwhile, each as a list of its events.
    mutating func run(_ seconds: Int, _ observation: Observation) -> [[String]] {
        var messages: [[String]] = []
        for _ in 0..<seconds / 2 {
            second += 2
            planner.update(
                with: observation, at: start + .seconds(second), time: Timestamp(millisecondsSince1970: second * 1_000))
            guard isReceiverUp, let message = planner.state.pendingMessage.take() else { continue }
            messages.append(message.events.map(Self.text))
        }
        return messages
    }

    mutating func run(_ seconds: Int, _ findings: [Finding]) -> [[String]] { run(seconds, Observation(findings)) }

    private static func text(_ event: Event) -> String {
        guard let finding = event.finding else { return "\(event.type.rawValue) \(event.request?.id ?? "")" }
        return (event.type == .findingBegan ? "+" : "-") + (finding.count.map { "\($0) others" } ?? finding.subject)
            + (finding.flapping == true ? " flapping" : "")
    }
}

@Suite("When a receiver gets a message")
struct MessagePlannerTests {
    private var timeline = Timeline()

    private func finding(_ subject: String, _ severity: Finding.Severity = .warning, code: String = "code") -> Finding {
        Finding(code, severity, subject: subject, text: "", advice: "")
    }

    @Test mutating func beginningAndEndAreAnnouncedOnce() {
        #expect(timeline.run(600, [finding("a"), finding("hint", .advice)]) == [["+a"]])
        #expect(timeline.run(60, []) == [])
        #expect(timeline.run(600, []) == [["-a"]])
    }

    @Test mutating func briefFindingIsNotAnnounced() {
        #expect(timeline.run(18, [finding("a")]) + timeline.run(600, []) == [])
    }

    @Test mutating func higherSeverityIsAnnouncedAgainButLowerIsNot() {
        let messages = [Finding.Severity.warning, .critical, .warning, .critical].flatMap {
            timeline.run(100, [finding("a", $0)])
        }
        #expect(messages == [["+a"], ["+a"]])
    }

    @Test(arguments: [30, 100, 1_500]) mutating func flappingFindingDoesNotRepeat(seconds: Int) {
        let messages = (0..<10).flatMap { _ in timeline.run(seconds, [finding("a")]) + timeline.run(seconds, []) }
        #expect(messages == (seconds < 60 ? [["+a"]] : [["+a"], ["-a"], ["+a flapping"]]))
        #expect(timeline.run(3_700, []).count == 1)
        #expect(timeline.run(3_700, []) + timeline.run(30, [finding("a")]) == [["+a"]])
    }

    @Test mutating func stormBecomesOneMessageWithCriticalFindingsFirst() throws {
        let storm = (0..<500).map { finding("s\($0)") }
        let messages =
            timeline.run(6, Array(storm.prefix(3)))
            + timeline.run(600, storm + [finding("disk", .critical, code: "disk")])
        let events = try #require(messages.first)
        #expect(messages.count == 1 && events.count == 22)
        #expect(events.first == "+disk" && events.last == "+480 others")
        #expect(JSONText.bytes(timeline.planner.state).count < 2_000)
        #expect(timeline.run(600, []).map(\.count) == [22])
    }

    @Test mutating func onlyCriticalFindingsSkipTheIntervalBetweenMessages() {
        #expect(timeline.run(22, [finding("a")]) == [["+a"]])
        #expect(timeline.run(40, [finding("a"), finding("b")]) == [])
        #expect(timeline.run(14, [finding("a"), finding("b"), finding("c", .critical)]) == [["+c", "+b"]])
    }

    @Test mutating func findingOfASilentNodeDoesNotEnd() {
        _ = timeline.run(100, [finding("seal file of node 2"), finding("node 12")])
        #expect(timeline.run(600, [finding("node 2", code: "node-unreachable")]) == [["+node 2"], ["-node 12"]])
        #expect(timeline.run(600, []) == [["-seal file of node 2", "-node 2"]])
    }

    @Test mutating func findingThatIsCutFromTheListDoesNotEnd() {
        _ = timeline.run(100, [finding("a")])
        #expect(timeline.run(600, [finding("b"), finding("b").overflow(1)]) == [["+b", "+1 others"]])
    }

    @Test mutating func nextLeaderKeepsThePendingMessageAndRepeatsNothingElse() throws {
        _ = timeline.run(100, [finding("a")])
        timeline.isReceiverUp = false
        _ = timeline.run(100, [finding("a"), finding("b")])
        let pending = try #require(timeline.planner.state.pendingMessage)
        timeline.planner = MessagePlanner(
            state: timeline.planner.state, timing: Timing(), receiverAddedAt: Timeline.addedAt)
        let findings = ["a", "b", "c"].map { finding($0) }
        _ = timeline.run(100, findings)
        #expect(timeline.planner.state.pendingMessage == pending)
        timeline.isReceiverUp = true
        #expect(timeline.run(600, findings) == [["+b"], ["+c"]])
    }

    private func requests(_ steps: [(Event.Kind, String)], at milliseconds: Int64 = 2_000) -> Observation {
        var observation = Observation([])
        observation.requests = steps.map {
            RequestNotice(type: $0, time: Timestamp(millisecondsSince1970: milliseconds), request: .sample(id: $1))
        }
        return observation
    }

    @Test mutating func requestAndItsDecisionAreAnnouncedOnceAndSoon() {
        #expect(timeline.run(12, requests([(.requestCreated, "1")])) == [["request.created 1"]])
        #expect(timeline.run(12, requests([(.requestApproved, "1")])) == [["request.approved 1"]])
        #expect(timeline.run(100, [finding("a")]) == [["+a"]])
        #expect(timeline.run(40, requests([(.requestApproved, "1")])) == [])
        #expect(timeline.planner.state.requestKeys == ["d1"])
    }

    @Test mutating func newReceiverGetsPendingRequestsButNoEarlierDecision() {
        let earlier = requests([(.requestDenied, "1"), (.requestCreated, "2")], at: 0)
        #expect(timeline.run(600, earlier) == [["request.created 2"]])
    }

    @Test mutating func noRequestIsLostInAStorm() {
        #expect(timeline.run(600, requests((0..<150).map { (.requestCreated, "\($0)") })).map(\.count) == [100, 50])
    }

    @Test mutating func nodeThatLeavesAnnouncingToAnotherDoesNotEndItsOwn() {
        _ = timeline.run(100, [finding("a")])
        var observation = Observation([finding("a"), finding("b")])
        observation.allowsBeginnings = false
        #expect(timeline.run(600, observation) == [])
    }
}

import CommandLine
import State
import Testing

@testable import Notifications
@testable import Operator

/// Polls a planner in simulated time, with the default timing.
struct Timeline {
    static let addedAt = Timestamp(millisecondsSince1970: 1_000)

    var planner = MessagePlanner(state: DeliveryState(), timing: Timing(), receiverAddedAt: Self.addedAt)
    var isReceiverUp = true
    /// Tests that span hours poll less often, to run quickly.
    var pollSeconds = 2
    private(set) var accepted: [Message] = []
    private let start = ContinuousClock.now
    private var second: Int64 = 0

    /// Returns the messages that the receiver accepts meanwhile, each as a list of its events.
    mutating func run(_ seconds: Int, _ observation: Observation) -> [[String]] {
        var messages: [[String]] = []
        for _ in 0..<seconds / pollSeconds {
            second += Int64(pollSeconds)
            planner.update(
                with: observation, at: start + .seconds(second), time: Timestamp(millisecondsSince1970: second * 1_000))
            guard isReceiverUp, let message = planner.state.pendingMessage.take() else { continue }
            accepted.append(message)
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
        Finding(existingCode: code, severity: severity, subject: subject, text: "", advice: "")
    }

    @Test mutating func beginningAndEndAreAnnouncedOnce() {
        #expect(timeline.run(600, [finding("a"), finding("hint", .advice)]) == [["+a"]])
        #expect(timeline.run(60, []) == [])
        #expect(timeline.run(600, []) == [["-a"]])
    }

    @Test mutating func restoredClusterAnnouncesLastingFindingsOnceMore() {
        #expect(timeline.run(600, [finding("a"), finding("b")]) == [["+a", "+b"]])
        #expect(timeline.planner.state.continued(on: .founding) == timeline.planner.state)
        for expected in [[["+a"], ["-b"]], []] {
            timeline.planner.state = timeline.planner.state.continued(on: TimelineID(rawValue: 7))
            #expect(timeline.run(600, [finding("a")]) == expected)
        }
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

    @Test mutating func findingOfAnUnavailableNodeDoesNotEnd() {
        _ = timeline.run(100, [finding("seal file of node 2"), finding("node 12")])
        #expect(timeline.run(600, [finding("node 2", code: "node-unreachable")]) == [["+node 2"], ["-node 12"]])
        #expect(timeline.run(600, []) == [["-seal file of node 2", "-node 2"]])
    }

    @Test mutating func findingThatIsCutFromTheListDoesNotEnd() {
        _ = timeline.run(100, [finding("a")])
        #expect(timeline.run(600, [finding("b"), finding("b").overflow(1)]) == [["+b", "+1 others"]])
    }

    /// Lists the first 20 subjects and counts the others, as the status report does.
    private func truncated(_ numbers: Range<Int>) -> [Finding] {
        numbers.prefix(20).map { finding("s\($0)") } + [finding("").overflow(numbers.count - 20)]
    }

    @Test mutating func countThatRisesAfterAFallIsAnnounced() {
        timeline.pollSeconds = 30
        #expect(timeline.run(600, truncated(0..<100)).map(\.last) == ["+80 others"])
        #expect(timeline.run(600, truncated(70..<100)) == [(70..<90).map { "+s\($0)" }])
        #expect(timeline.run(3_600, truncated(70..<100)) == [])
        #expect(timeline.run(600, truncated(70..<150)) == [["+60 others"]])
        #expect(timeline.run(600, []).map(\.count) == [41])
    }

    @Test(arguments: [30, 120, 1_500]) mutating func flappingCountDoesNotRepeat(seconds: Int) {
        timeline.pollSeconds = 30
        _ = timeline.run(100, truncated(0..<26))
        let messages = (0..<10).flatMap { _ in
            timeline.run(seconds, truncated(0..<25)) + timeline.run(seconds, truncated(0..<26))
        }
        #expect(messages == (seconds < 60 ? [] : [["+6 others flapping"]]))
    }

    @Test mutating func listThatStaysTruncatedNamesEachNewSubject() {
        timeline.pollSeconds = 60
        _ = timeline.run(300, truncated(0..<25))
        for first in 1...50 {
            #expect(timeline.run(300, truncated(first..<first + 25)) == [["+s\(first + 19)"]])
            #expect(timeline.planner.state.openFindings.count <= 41)
        }
    }

    @Test mutating func subjectsThatEnterAndLeaveTheListAreNamedOnce() {
        timeline.pollSeconds = 30
        let events = (0..<30).flatMap { round in
            let first = round % 3 * 20
            return timeline.run(200, truncated(first..<first + 25)).joined()
        }
        #expect(events.filter { $0.hasPrefix("+s") } == (0..<40).map { "+s\($0)" })
        #expect(events.count { !$0.hasPrefix("+s") } <= 3)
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
        let messages = timeline.run(60, requests((0..<50).map { (.requestCreated, "\($0)") }))
        #expect(messages.map(\.count) == [20, 20, 10])
        #expect(Array(messages.joined()) == (0..<50).map { "request.created \($0)" })
    }

    @Test(arguments: [500, 2_000]) mutating func everyLongRequestGetsItsLink(reasonLength: Int) throws {
        var observation = Observation((0..<20).map { finding("s\($0)", .critical) })
        _ = timeline.run(10, observation)
        observation.requests = (0..<10).map {
            let request = RequestSummary.sample(id: "\($0)", reason: String(repeating: "&", count: reasonLength))
            return RequestNotice(type: .requestCreated, time: Timeline.addedAt, request: request)
        }
        _ = timeline.run(140, observation)
        let bodies = try timeline.accepted.map { try $0.body(for: .slack, from: Origin(cluster: "c", region: "r")) }
        for id in 0..<10 { #expect(bodies.count { $0.firstRange(of: "<https://c/\(id)|") != nil } == 1) }
    }

    @Test mutating func requestThatIsWithdrawnSoonIsNotAnnounced() {
        for id in 0..<10 {
            #expect(timeline.run(8, requests([(.requestCreated, "\(id)")])) + timeline.run(2, requests([])) == [])
        }
    }

    @Test mutating func nodeThatLeavesAnnouncingToAnotherDoesNotEndItsOwn() {
        _ = timeline.run(100, [finding("a")])
        var observation = Observation([finding("a"), finding("b")])
        observation.allowsBeginnings = false
        #expect(timeline.run(600, observation) == [])
    }
}

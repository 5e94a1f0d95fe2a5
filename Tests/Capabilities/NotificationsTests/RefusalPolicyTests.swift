import Operator
import Testing

@testable import Notifications

@Suite("What is sent after a refusal")
struct RefusalPolicyTests {
    private var policy = RefusalPolicy()
    private var pending: Message?
    private var accepted: [Event] = []
    private var outcomes: [RefusalPolicy.Outcome] = []
    private var attempts: [String: Message] = [:]

    private mutating func enqueue(count: Int) -> [Event] {
        let events = (0..<count).map { Event(type: .requestCreated, request: .sample(id: "\($0)")) }
        self = Self()
        pending = Message(timestamp: "T", events: events)
        return events
    }

    private mutating func deliver(attemptsMax: Int = 100, refusing refuses: (Message) -> Bool) {
        for _ in 0..<attemptsMax {
            guard let message = pending.map(policy.nextAttempt) else { return }
            #expect(attempts.updateValue(message, forKey: message.id) ?? message == message, "an ID has one content")
            let failure = refuses(message) ? DeliveryFailure(description: "", isRefusal: true) : nil
            if failure == nil, message.isProbe == nil { accepted += message.events }
            outcomes.append(policy.record(failure, of: &pending))
        }
    }

    /// Each of four events is accepted (0), accepted only when redacted (1), or never accepted (2).
    @Test mutating func everyAcceptableEventArrivesOnceAndInOrder() {
        for combination in 0..<81 {
            let events = zip(enqueue(count: 4), [1, 3, 9, 27]).map { (event: $0, level: combination / $1 % 3) }
            let refused = events.flatMap { [$0.event, $0.event.redacted].prefix($0.level) }
            deliver { $0.events.contains(where: refused.contains) }
            #expect(pending == nil)
            #expect(accepted == events.compactMap { [$0.event, $0.event.redacted].dropFirst($0.level).first })
            for (event, level) in events {
                #expect(outcomes.contains(.redacted(event)) == (level == 1))
                #expect(outcomes.contains(.dropped(event)) == (level == 2))
            }
        }
    }

    @Test mutating func receiverThatRefusesEverythingLosesNothing() {
        for attemptCount in 1...20 {
            let events = enqueue(count: 3)
            let message = pending
            deliver(attemptsMax: attemptCount) { _ in true }
            #expect(pending == message && outcomes.suffix(2).contains(.retryLater))
            deliver { _ in false }
            #expect(accepted == events)
        }
    }

    @Test mutating func transientFailuresRepeatTheSameMessageTenTimes() throws {
        _ = enqueue(count: 3)
        let message = try #require(pending)
        let failure = DeliveryFailure(description: "", isRefusal: true, mayBeTransient: true)
        for _ in 0..<10 {
            #expect(policy.nextAttempt(for: message) == message)
            _ = policy.record(failure, of: &pending)
        }
        #expect(policy.nextAttempt(for: message).isProbe == true)
    }

    @Test mutating func waitingCriticalFindingShortensTheRetries() throws {
        _ = enqueue(count: 1)
        var timeline = Timeline()
        timeline.planner.state.pendingMessage = pending
        let finding = Finding(NodeFindingCode.diskLow, severity: .critical, subject: "a", text: "", advice: "")
        timeline.isReceiverUp = false
        _ = timeline.run(20, [finding])
        #expect(timeline.planner.isCriticalFindingBlocked)
        let failure = DeliveryFailure(description: "", isRefusal: true, mayBeTransient: true)
        for _ in 0..<3 { _ = policy.record(failure, of: &pending, blocksCriticalFinding: true) }
        #expect(policy.nextAttempt(for: try #require(pending)).isProbe == true)
    }

    @Test mutating func furtherDropsTakeOneProbeEach() {
        _ = enqueue(count: 5)
        var probeCount = 0
        while let message = pending.map(policy.nextAttempt) {
            let failure = message.isProbe == true ? nil : DeliveryFailure(description: "", isRefusal: true)
            if failure == nil { probeCount += 1 }
            _ = policy.record(failure, of: &pending, isKnownToFilter: true)
        }
        #expect(probeCount == 1 + 5)
    }

    @Test mutating func oversizedMessageArrivesInPartsDespiteAnOutageAtAnyStep() {
        for attemptCount in 0...20 {
            let events = enqueue(count: 10)
            deliver(attemptsMax: attemptCount) { $0.events.count > 3 }
            deliver(attemptsMax: 30) { _ in true }
            deliver { $0.events.count > 3 }
            #expect(accepted == events)
        }
    }

    @Test func droppedFindingIsAnnouncedAgainAfterAnHour() throws {
        var timeline = Timeline()
        let findings = [Finding(NodeFindingCode.diskLow, subject: "a", text: "", advice: "")]
        #expect(timeline.run(60, findings) == [["+a"]])
        timeline.planner.reschedule(try #require(timeline.accepted.first?.events.first), droppedAt: .now)
        #expect(timeline.run(3_000, findings) == [])
        #expect(timeline.run(1_200, findings) == [["+a"]])
    }
}

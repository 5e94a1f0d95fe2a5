internal import Operator
internal import State

/// Decides when a receiver gets a message, and what is in it. Does no I/O.
///
/// The timers are not stored. A new leader restarts them, which only delays a message.
struct MessagePlanner: Sendable {
    typealias Instant = ContinuousClock.Instant

    /// Further events wait for the next message. Together with the next three, this bounds the stored state.
    static let eventCountMax = 100
    /// Further findings of one code are only counted.
    static let subjectsPerCodeMax = 20
    /// Also counts the announced findings that are absent but have not ended, so that their return is not announced.
    private static let storedSubjectsPerCodeMax = 2 * subjectsPerCodeMax
    private static let endedCountMax = 100

    var state: DeliveryState
    /// Whether a critical finding waits behind the pending message.
    private(set) var isCriticalFindingBlocked = false
    private let timing: Timing
    /// Decisions on requests before this time are not announced.
    private let receiverAddedAt: Timestamp
    private var presentSince: [FindingSummary.Key: Instant] = [:]
    private var absentSince: [FindingSummary.Key: Instant] = [:]
    /// The counts that are below the announced ones: since when, and their highest value in that time.
    private var fallenCounts: [FindingSummary.Key: (since: Instant, peak: Int)] = [:]
    /// When each announced finding was last observed, or else when this planner first missed it.
    private var lastSeenAt: [FindingSummary.Key: Instant] = [:]
    private var batchStart: Instant?
    private var lastMessageAt: Instant?

    init(state: DeliveryState, timing: Timing, receiverAddedAt: Timestamp) {
        self.receiverAddedAt = receiverAddedAt
        self.state = state
        self.timing = timing
    }

    /// Takes a new observation. If a message is due and none is pending, makes it the state's pending message.
    mutating func update(with observation: Observation, at now: Instant, time: Timestamp) {
        expireRefusal(at: time)
        evictStaleSubjects(for: observation, at: now)
        let findings = limitingSubjects(of: observation)
        lowerCounts(to: observation.isComplete ? findings : [], at: now, time: time)
        presentSince = Dictionary(findings.map { ($0.key, presentSince[$0.key] ?? now) }) { first, _ in first }
        let absentFindings = state.openFindings.filter { presentSince[$0.key] == nil && observation.provesEnd(of: $0) }
        absentSince = Dictionary(absentFindings.map { ($0.key, absentSince[$0.key] ?? now) }) { first, _ in first }

        let beginnings = observation.allowsBeginnings ? beginnings(among: findings, at: now, time: time) : []
        let ends = absentFindings.filter { now - absentSince[$0.key, default: now] >= endDelay(of: $0) }
        let announcedKeys = Set(state.requestKeys ?? [])
        let notices = (observation.requests ?? []).filter {
            !announcedKeys.contains($0.key) && ($0.type == .requestCreated || $0.time >= receiverAddedAt)
        }
        let began = beginnings.map { Event(type: .findingBegan, finding: $0) }
        let criticalCount = beginnings.count { $0.severity == .critical }
        isCriticalFindingBlocked = criticalCount > 0 && state.pendingMessage != nil
        var events = Array(began.prefix(criticalCount))
        events += notices.map { Event(type: $0.type, request: $0.request) }
        events += began.dropFirst(criticalCount)
        events += ends.map { Event(type: .findingEnded, finding: $0) }
        batchStart = events.isEmpty ? nil : batchStart ?? now
        guard state.pendingMessage == nil, let batchStart, now - batchStart >= timing.batchWindow else { return }
        let isUrgent = criticalCount > 0 || !notices.isEmpty
        if let lastMessageAt, !isUrgent, now - lastMessageAt < timing.warningInterval { return }

        // A request that chat would only count waits for the next message, since approvers need its link.
        let listedCount = ChatLine.lines(fitting: events).count
        events = Array(events.prefix(listedCount)) + events.dropFirst(listedCount).filter { $0.request == nil }
        let message = Message(timestamp: time.secondsText, events: Array(events.prefix(Self.eventCountMax)))
        for event in message.events { record(event, at: time) }
        if let requests = observation.requests {
            let sentKeys = notices.prefix(message.events.count { $0.request != nil }).map(\.key)
            state.requestKeys = requests.map(\.key).filter(announcedKeys.contains) + sentKeys
        }
        state.pendingMessage = message
        self.batchStart = nil
        lastMessageAt = now
    }

    /// Announces a dropped beginning again later, if its finding lasts.
    mutating func reschedule(_ event: Event, droppedAt now: Instant) {
        guard event.type == .findingBegan, let key = event.finding?.key else { return }
        state.openFindings.removeAll { $0.key == key }
        presentSince[key] = now + timing.refusalRetention
    }

    /// Returns the settled findings that are new, or worse than announced; critical ones first.
    private func beginnings(among findings: [FindingSummary], at now: Instant, time: Timestamp) -> [FindingSummary] {
        let announced = Dictionary(state.openFindings.map { ($0.key, $0) }) { first, _ in first }
        let recentlyEnded = Set(state.endedFindings.filter { isRecent($0, at: time) }.map(\.key))
        let restored = Set(state.restoredFindings ?? [])
        return findings.compactMap { finding -> FindingSummary? in
            guard now - presentSince[finding.key, default: now] >= timing.settleTime else { return nil }
            var finding = finding
            if let known = announced[finding.key], !restored.contains(finding.key) {
                guard finding.severity < known.severity || finding.count ?? 1 > known.count ?? 1 else { return nil }
                finding.flapping = known.flapping
            }
            if recentlyEnded.contains(finding.key) { finding.flapping = true }
            return finding
        }.sorted { $0.severity < $1.severity }
    }

    private mutating func expireRefusal(at time: Timestamp) {
        guard let refusal = state.lastRefusal else { return }
        let age = Duration.milliseconds(abs(time.millisecondsSince1970 - refusal.refusedAt))
        if age >= timing.refusalRetention { state.lastRefusal = nil }
    }

    private func endDelay(of finding: FindingSummary) -> Duration {
        finding.flapping == true ? timing.flappingWindow : timing.endDelay
    }

    /// Makes room for new subjects of a code that stays truncated. Announces no end, since none is proven.
    private mutating func evictStaleSubjects(for observation: Observation, at now: Instant) {
        let storedKeys = Set(state.openFindings.filter { $0.count == nil }.map(\.key))
        let observedKeys = Set(observation.findings.filter { $0.count == nil }.map(\.key))
        lastSeenAt = Dictionary(
            uniqueKeysWithValues: storedKeys.map { ($0, observedKeys.contains($0) ? now : lastSeenAt[$0] ?? now) })
        let subjectCounts = Dictionary(storedKeys.union(observedKeys).map { ($0.code, 1) }, uniquingKeysWith: +)
        state.openFindings = state.openFindings.filter { finding in
            let isFull = subjectCounts[finding.code, default: 0] > Self.storedSubjectsPerCodeMax
            let isStale = now - lastSeenAt[finding.key, default: now] >= timing.flappingWindow
            return !isFull || !isStale || observation.provesEnd(of: finding)
        }
    }

    /// Lowers each stored count that has stayed lower for the end delay, so that its next rise is announced. The fall
    /// is recorded like an end, so that a count that keeps falling and rising is recognized as flapping.
    private mutating func lowerCounts(to findings: [FindingSummary], at now: Instant, time: Timestamp) {
        let previous = fallenCounts
        fallenCounts = [:]
        for finding in findings {
            guard let count = finding.count,
                let index = state.openFindings.firstIndex(where: { $0.key == finding.key }),
                count < state.openFindings[index].count ?? 0
            else { continue }
            let since = previous[finding.key]?.since ?? now
            let peak = max(count, previous[finding.key]?.peak ?? 0)
            if now - since < endDelay(of: state.openFindings[index]) {
                fallenCounts[finding.key] = (since, peak)
            } else {
                state.openFindings[index].count = peak
                state.openFindings[index].flapping = nil
                recordEnd(of: finding.key, at: time)
            }
        }
    }

    /// Keeps the findings that are announced or have room, and replaces the others of each code with their count.
    private func limitingSubjects(of observation: Observation) -> [FindingSummary] {
        let announcedKeys = Set(state.openFindings.filter { $0.count == nil }.map(\.key))
        let presentKeys = announcedKeys.intersection(observation.findings.map(\.key))
        var presentCounts = Dictionary(presentKeys.map { ($0.code, 1) }, uniquingKeysWith: +)
        var storedCounts = Dictionary(announcedKeys.map { ($0.code, 1) }, uniquingKeysWith: +)
        var listed: [FindingSummary] = []
        var others: [String: FindingSummary] = [:]
        var seenKeys: Set<FindingSummary.Key> = []
        for finding in observation.findings where finding.count != nil || seenKeys.insert(finding.key).inserted {
            if finding.count == nil, announcedKeys.contains(finding.key) {
                listed.append(finding)
            } else if finding.count == nil, presentCounts[finding.code, default: 0] < Self.subjectsPerCodeMax,
                storedCounts[finding.code, default: 0] < Self.storedSubjectsPerCodeMax
            {
                presentCounts[finding.code, default: 0] += 1
                storedCounts[finding.code, default: 0] += 1
                listed.append(finding)
            } else {
                let earlier = others[finding.code]
                others[finding.code] = FindingSummary(
                    code: finding.code, severity: min(finding.severity, earlier?.severity ?? finding.severity),
                    subject: FindingSummary.othersSubject, count: (earlier?.count ?? 0) + (finding.count ?? 1))
            }
        }
        return listed + others.values.sorted { $0.code < $1.code }
    }

    private mutating func record(_ event: Event, at time: Timestamp) {
        guard let finding = event.finding else { return }
        state.openFindings.removeAll { $0.key == finding.key }
        state.restoredFindings?.removeAll { $0 == finding.key }
        guard event.type == .findingBegan else { return recordEnd(of: finding.key, at: time) }
        state.openFindings.append(finding)
        state.endedFindings.removeAll { $0.key == finding.key }
    }

    private mutating func recordEnd(of key: FindingSummary.Key, at time: Timestamp) {
        var endedFindings = state.endedFindings.filter { $0.key != key && isRecent($0, at: time) }
        endedFindings.append(DeliveryState.EndedFinding(key: key, endedAt: time.millisecondsSince1970))
        state.endedFindings = endedFindings.suffix(Self.endedCountMax)
    }

    private func isRecent(_ ended: DeliveryState.EndedFinding, at time: Timestamp) -> Bool {
        .milliseconds(time.millisecondsSince1970 - ended.endedAt) < timing.flappingWindow
    }
}

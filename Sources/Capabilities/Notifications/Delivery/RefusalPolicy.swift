/// Decides what to send of a pending message, so that an event that the receiver refuses blocks no other. Does no I/O.
///
/// After repeated refusals, a probe shows whether the receiver refuses everything; the message then waits unchanged.
/// Otherwise it is bisected. A single event that is refused is redacted, and is dropped only if that form keeps being
/// refused between accepted probes.
struct RefusalPolicy {
    enum Outcome: Equatable {
        /// The receiver is failing, so the next attempt needs a backoff.
        case retryLater
        /// The next attempt sends something else, and needs no backoff.
        case retryNow
        case delivered
        case redacted(Event)
        case dropped(Event)
    }

    private enum Phase: Equatable {
        case counting(refusals: Int)
        case probing
        case bisecting
    }

    private static let refusalsBeforeProbe = 3
    /// About three minutes of retries, so that a receiver that is only overloaded gets the message unchanged.
    private static let transientRefusalsBeforeProbe = 10
    /// Makes it unlikely that a receiver that fails at random loses an event.
    private static let refusalsBeforeDrop = 4
    /// Lower, since each probe shows as a test message in the receiver's channel.
    private static let refusalsBeforeFurtherDrop = 2

    private var phase = Phase.counting(refusals: 0)
    /// How many of the pending events the next attempt carries at most. It is 1 while `isRedacting`.
    private var partSize = MessagePlanner.eventCountMax
    private var isRedacting = false
    private var redactedRefusalCount = 0

    /// Each part has its own ID, since a webhook drops an ID that it has seen.
    func nextAttempt(for pending: Message) -> Message {
        if phase == .probing {
            return Message(timestamp: pending.timestamp, events: [Event(type: .test)], isProbe: true)
        }
        guard isRedacting || partSize < pending.events.count else { return pending }
        return Message(
            id: pending.id + (isRedacting ? "_redacted" : "_\(partSize)"), timestamp: pending.timestamp,
            events: pending.events.prefix(partSize).map { isRedacting ? $0.redacted : $0 })
    }

    /// Takes the result of sending ``nextAttempt(for:)``, and removes the finished events from `pending`.
    ///
    /// - Parameters:
    ///   - failure: Nil if the attempt was accepted.
    ///   - blocksCriticalFinding: Whether a critical finding waits behind `pending`.
    ///   - isKnownToFilter: Whether an event for this receiver was dropped recently.
    mutating func record(
        _ failure: DeliveryFailure?, of pending: inout Message?, blocksCriticalFinding: Bool = false,
        isKnownToFilter: Bool = false
    ) -> Outcome {
        guard let events = pending?.events, let firstEvent = events.first else {
            return finishPart(of: &pending, .delivered)
        }
        if phase == .probing {
            if failure == nil { phase = .bisecting } else { self = RefusalPolicy() }
            return failure == nil ? .retryNow : .retryLater
        }
        guard let failure else { return finishPart(of: &pending, isRedacting ? .redacted(firstEvent) : .delivered) }
        guard failure.isRefusal else { return .retryLater }
        let canWait = failure.mayBeTransient && !blocksCriticalFinding
        let refusalsMax = canWait ? Self.transientRefusalsBeforeProbe : Self.refusalsBeforeProbe
        switch phase {
        case .counting(let refusals) where refusals + 1 < refusalsMax:
            phase = .counting(refusals: refusals + 1)
            return .retryLater
        case .counting, .probing: phase = .probing
        case .bisecting where isRedacting:
            redactedRefusalCount += 1
            guard redactedRefusalCount < (isKnownToFilter ? Self.refusalsBeforeFurtherDrop : Self.refusalsBeforeDrop)
            else {
                return finishPart(of: &pending, .dropped(firstEvent))
            }
            phase = .probing
        case .bisecting:
            let refusedCount = min(partSize, events.count)
            redactedRefusalCount = 0
            partSize = (refusedCount + 1) / 2
            isRedacting = refusedCount == 1
        }
        return .retryNow
    }

    private mutating func finishPart(of pending: inout Message?, _ outcome: Outcome) -> Outcome {
        if let message = pending.take(), message.events.count > partSize {
            pending = Message(timestamp: message.timestamp, events: Array(message.events.dropFirst(partSize)))
            if !isRedacting { partSize *= 2 }
            isRedacting = false
        } else {
            self = RefusalPolicy()
        }
        return outcome
    }
}

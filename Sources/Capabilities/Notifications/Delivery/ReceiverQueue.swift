internal import HTTPClient
internal import Logging
internal import State

/// Composes one receiver's messages, and delivers them one at a time.
///
/// It keeps sending if the delivery state cannot be loaded or saved, since the cause of that must be announced too.
/// A message may then be repeated.
actor ReceiverQueue {
    private static let loadAttemptsMax = 3
    private static let loadTimeout = Duration.seconds(15)
    private static let saveTimeout = Duration.seconds(5)
    private static let saveRetryDelay = Duration.seconds(4)

    private let dispatcher: Dispatcher
    private let health: ReceiverHealth
    private let storageTask: PeriodicTask
    private let storageGuard = TimeoutGuard()
    private var planner: MessagePlanner?
    private var refusalPolicy = RefusalPolicy()
    private var lastRefusalReason = ""
    private var failedLoadCount = 0
    /// Nil after a failed save, which may still take effect.
    private var savedState: DeliveryState? = DeliveryState()
    private var isBusy = false
    private var sendSchedule = RetrySchedule(nextRunAt: .now)
    private var nextSaveAt = ContinuousClock.now
    /// The end of the delay that the receiver has asked for.
    private var retryAfter = ContinuousClock.now

    init(for receiver: Receiver, dispatcher: Dispatcher) {
        self.dispatcher = dispatcher
        health = dispatcher.sender.makeHealth(of: receiver)
        storageTask = PeriodicTask(
            "record the \(dispatcher.source.topic) sent to \(receiver.name)", dispatcher.taskFailures,
            dispatcher.sender.logger)
    }

    var hasOpenFindings: Bool { planner?.state.openFindings.isEmpty == false }
    private var isCriticalFindingBlocked: Bool { planner?.isCriticalFindingBlocked == true }

    func process(_ observation: Observation, for receiver: Receiver) async {
        let wasBlocked = isCriticalFindingBlocked
        planner?.update(with: observation, at: .now, time: dispatcher.clock())
        if isCriticalFindingBlocked, !wasBlocked { sendSchedule = RetrySchedule(nextRunAt: .now) }
        health.setRefusal(planner?.state.lastRefusal)
        guard !isBusy else { return }
        isBusy = true
        defer { isBusy = false }
        guard planner != nil else { return await load(receiver) }
        await save(receiver)
        await sendPendingMessage(to: receiver)
        await save(receiver)
    }

    private func sendPendingMessage(to receiver: Receiver) async {
        var pending = planner?.state.pendingMessage
        guard let message = pending.map(refusalPolicy.nextAttempt), .now >= max(sendSchedule.nextRunAt, retryAfter),
            !Task.isCancelled
        else { return }
        var failure: DeliveryFailure?
        do { try await dispatcher.sender.send(message, to: receiver) } catch { failure = error }
        if let failure, failure.isRefusal { lastRefusalReason = failure.description }
        retryAfter = .now + (failure?.retryAfter ?? .zero)
        let outcome = refusalPolicy.record(
            failure, of: &pending, blocksCriticalFinding: isCriticalFindingBlocked,
            isKnownToFilter: planner?.state.lastRefusal?.isDropped == true)
        planner?.state.pendingMessage = pending
        switch outcome {
        case .retryLater:
            sendSchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            if let failure { health.recordFailure(failure) }
            return
        case .retryNow: return
        case .delivered: break
        case .redacted(let event): recordRefusal(of: event, isDropped: false, by: receiver)
        case .dropped(let event):
            planner?.reschedule(event, droppedAt: .now)
            recordRefusal(of: event, isDropped: true, by: receiver)
        }
        sendSchedule = RetrySchedule(nextRunAt: .now)
        health.recordSuccess()
    }

    private func recordRefusal(of event: Event, isDropped: Bool, by receiver: Receiver) {
        let label = "\(event.type.rawValue) \(event.finding?.code ?? event.request?.id ?? "")"
        dispatcher.sender.logger.warning(
            "a receiver refuses a notification",
            metadata: [
                "receiver": "\(receiver.name)", "event": "\(label)", "reason": "\(lastRefusalReason)",
                "result": isDropped ? "dropped" : "redacted",
            ])
        // The finding would never end if a refusal of its own announcement renewed it.
        guard event.finding?.code != NotificationsFindingCode.notificationRefused.rawValue else { return }
        planner?.state.lastRefusal = DeliveryState.Refusal(
            event: label, reason: lastRefusalReason, isDropped: isDropped,
            refusedAt: dispatcher.clock().millisecondsSince1970)
    }

    private func load(_ receiver: Receiver) async {
        var state = DeliveryState()
        do {
            state = try await storageGuard.run(timeout: Self.loadTimeout) { [source = dispatcher.source] in
                try await source.loadState(of: receiver)
            }
            storageTask.recordSuccess()
        } catch {
            guard !Task.isCancelled else { return }
            storageTask.recordFailure(error)
            failedLoadCount += 1
            guard failedLoadCount >= Self.loadAttemptsMax else { return }
        }
        savedState = state
        planner = MessagePlanner(state: state, timing: dispatcher.timing, receiverAddedAt: receiver.addedAt)
    }

    private func save(_ receiver: Receiver) async {
        guard let state = planner?.state, state != savedState, .now >= nextSaveAt else { return }
        do {
            try await storageGuard.run(timeout: Self.saveTimeout) { [source = dispatcher.source] in
                try await source.save(state, of: receiver)
            }
            savedState = state
            storageTask.recordSuccess()
        } catch {
            savedState = nil
            nextSaveAt = .now + Self.saveRetryDelay
            if !Task.isCancelled { storageTask.recordFailure(error) }
        }
    }
}

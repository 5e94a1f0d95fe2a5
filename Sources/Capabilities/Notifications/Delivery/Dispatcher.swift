internal import HTTPClient
internal import Logging
internal import Node
internal import Operator
internal import Processes
internal import State

/// Provides the observations, and stores each receiver's delivery state.
protocol NotificationSource: Sendable {
    /// Nil if nothing is known yet.
    func observe() async throws -> Observation?
    func loadState(of receiver: Receiver) async throws -> DeliveryState
    func save(_ state: DeliveryState, of receiver: Receiver) async throws
}

/// Polls a source, and passes each observation to every receiver's queue.
struct Dispatcher: Sendable {
    let source: any NotificationSource
    let sender: Sender
    let timing: Timing

    /// Returns when the task is cancelled.
    func run() async {
        var queues: [String: ReceiverQueue] = [:]
        // Each receiver has its own tasks, so that one that hangs does not delay the others.
        await withDiscardingTaskGroup { group in
            while (try? await Task.sleep(for: timing.pollInterval)) != nil {
                // Ignores errors, since the capability's check reports an unreadable state.
                guard let receivers = try? await activeReceivers() else { continue }
                queues = queues.filter { id, _ in receivers.contains { $0.id == id } }
                guard !receivers.isEmpty, let observation = try? await source.observe() else { continue }
                for receiver in receivers {
                    let queue = queues[receiver.id] ?? ReceiverQueue(dispatcher: self)
                    queues[receiver.id] = queue
                    group.addTask { await queue.process(observation, for: receiver) }
                }
            }
        }
    }

    /// Returns no receivers in a restored cluster until it is resumed, since the original may still be running.
    private func activeReceivers() async throws -> [Receiver] {
        try await runBlocking { [store = sender.node.store] in
            try store.areRotationsPaused() ? [] : try store.receivers()
        }
    }
}

/// Composes one receiver's messages, and delivers them one at a time.
private actor ReceiverQueue {
    private let dispatcher: Dispatcher
    private var planner: MessagePlanner?
    private var savedState = DeliveryState()
    private var isBusy = false
    private var sendSchedule = RetrySchedule(nextRunAt: .now)
    private var saveSchedule = RetrySchedule(nextRunAt: .now)
    /// The end of the delay that the receiver has asked for.
    private var retryAfter = ContinuousClock.now
    private let failureStreak: FailureStreak

    init(dispatcher: Dispatcher) {
        self.dispatcher = dispatcher
        failureStreak = dispatcher.sender.makeFailureStreak()
    }

    func process(_ observation: Observation, for receiver: Receiver) async {
        planner?.update(with: observation, at: .now, time: dispatcher.sender.node.member.node.clock.now)
        guard !isBusy else { return }
        isBusy = true
        defer { isBusy = false }
        guard planner != nil else { return await load(receiver) }
        await save(receiver)
        await sendPendingMessage(to: receiver)
        await save(receiver)
    }

    private func load(_ receiver: Receiver) async {
        do {
            savedState = try await dispatcher.source.loadState(of: receiver)
            planner = MessagePlanner(state: savedState, timing: dispatcher.timing, receiverAddedAt: receiver.addedAt)
            failureStreak.reset()
        } catch { failureStreak.record("its delivery state cannot be read: \(error)", of: receiver) }
    }

    private func sendPendingMessage(to receiver: Receiver) async {
        guard let message = planner?.state.pendingMessage, .now >= max(sendSchedule.nextRunAt, retryAfter),
            !Task.isCancelled
        else { return }
        do {
            try await dispatcher.sender.send(message, to: receiver)
            planner?.state.pendingMessage = nil
            sendSchedule = RetrySchedule(nextRunAt: .now)
            failureStreak.reset()
        } catch {
            sendSchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            retryAfter = .now + (error.retryAfter ?? .zero)
            failureStreak.record(
                error.description, of: receiver, reportsImmediately: error.retryAfter ?? .zero > .seconds(60))
        }
    }

    /// A failure delays no message, since a cluster that refuses writes must be announced. It only risks a repetition.
    private func save(_ receiver: Receiver) async {
        guard let state = planner?.state, state != savedState, .now >= saveSchedule.nextRunAt else { return }
        do {
            try await dispatcher.source.save(state, of: receiver)
            savedState = state
            saveSchedule = RetrySchedule(nextRunAt: .now)
        } catch {
            saveSchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            dispatcher.sender.node.logger.notice(
                "cannot store which notifications were sent, so some may be repeated",
                metadata: ["receiver": "\(receiver.name)", "error": "\(error)"])
        }
    }
}

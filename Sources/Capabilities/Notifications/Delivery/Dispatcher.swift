internal import State

/// Provides the observations, and stores each receiver's delivery state.
protocol NotificationSource: Sendable {
    /// What the source announces, for the names of background tasks.
    var topic: String { get }

    /// Returns nil if nothing is known yet. Must return even while the disk hangs.
    ///
    /// - Parameter hasOpenFindings: Whether a receiver still awaits the end of a finding from this source.
    func observe(hasOpenFindings: Bool) async -> Observation?
    func loadState(of receiver: Receiver) async throws -> DeliveryState
    func save(_ state: DeliveryState, of receiver: Receiver) async throws
}

/// Polls a source, and passes each observation to every receiver's queue.
struct Dispatcher: Sendable {
    let source: any NotificationSource
    let receivers: ReceiverCache
    let sender: Sender
    let timing: Timing
    let taskFailures: TaskFailures
    let clock: StateHandle.Clock

    /// Returns when the task is cancelled.
    func run() async {
        // Each receiver has its own tasks, so that one that hangs does not delay the others.
        await withDiscardingTaskGroup { group in
            var queues: [String: ReceiverQueue] = [:]
            let task = PeriodicTask("announce \(source.topic)", taskFailures, sender.logger)
            await task.run(every: timing.pollInterval) {
                let activeIDs = receivers.active.map(\.id)
                queues = queues.filter { activeIDs.contains($0.key) }
                var hasOpenFindings = false
                for queue in queues.values where await queue.hasOpenFindings { hasOpenFindings = true }
                guard !activeIDs.isEmpty, let observation = await source.observe(hasOpenFindings: hasOpenFindings)
                else { return }
                for receiver in receivers.active {
                    let queue = queues[receiver.id] ?? ReceiverQueue(for: receiver, dispatcher: self)
                    queues[receiver.id] = queue
                    group.addTask { await queue.process(observation, for: receiver) }
                }
            }
        }
    }
}

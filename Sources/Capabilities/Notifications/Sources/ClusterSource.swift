internal import CommandLine
internal import Operator
internal import Processes
internal import Requests
internal import State

/// The leader's source: the findings of all nodes, and the access requests. The delivery state is replicated, so
/// the next leader resumes from it.
struct ClusterSource: NotificationSource {
    /// Leaves room below the log's limit for one entry.
    private static let stateByteCountMax = 240 << 10
    private static let catchUpTimeout = Duration.seconds(10)
    private static let requestsTimeout = Duration.seconds(5)

    let topic = "notifications"
    let node: NodeContext
    let handle: StateHandle
    private let collector = FindingCollector()
    private let requestsGuard = TimeoutGuard()

    func observe(hasOpenFindings: Bool) async -> Observation? {
        var observation = Observation(withLeader: await collector.report(of: node))
        // An unreadable request must not keep the findings from being announced.
        await PeriodicTask("announce access requests", handle, node.logger).runOnce {
            observation.requests = try await requestsGuard.run(timeout: Self.requestsTimeout) {
                try await runBlocking { try RequestNotice.all(in: handle.store, at: handle.now) }
            }
        }
        return observation
    }

    func loadState(of receiver: Receiver) async throws -> DeliveryState {
        // A leader that cannot catch up must announce why, even if it repeats the previous leader's messages.
        await NodeContext.withTimeout(Self.catchUpTimeout) { try await handle.catchUpUnlessStalled() }
        return try await runBlocking {
            try receiver.deliveryState(in: handle.store).continued(on: handle.store.timeline().id)
        }
    }

    func save(_ state: DeliveryState, of receiver: Receiver) async throws {
        let json = JSONText.bytes(state)
        guard json.count <= Self.stateByteCountMax else {
            throw CommandFailure("too many findings or requests are open")
        }
        let command = NotificationCommand.saveDeliveryState(name: receiver.name, id: receiver.id, json: json)
        try await handle.propose(Command(command)).throwIfRefused()
    }
}

/// Runs the ``Dispatcher`` of a ``ClusterSource`` during a leadership.
struct ClusterAnnouncer: LeaderTask {
    let makeDispatcher: @Sendable (StateHandle) -> Dispatcher

    func run(with state: StateHandle) async { await makeDispatcher(state).run() }
}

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

    let node: NodeContext
    let handle: StateHandle

    func observe() async throws -> Observation? {
        let report = try await node.statusReport()
        // A node without a leader announces that itself.
        let outageCodes = Observation.outageCodes.map(\.rawValue)
        var observation = Observation(report.findings.filter { !outageCodes.contains($0.code) })
        observation.isComplete = report.cluster != nil
        // An unreadable request must not keep the findings from being announced.
        observation.requests = try? await runBlocking { try RequestNotice.all(in: handle.store, at: handle.now) }
        return observation
    }

    func loadState(of receiver: Receiver) async throws -> DeliveryState {
        // A full disk must be announced too, even at the risk of repeating the previous leader's last message.
        do { try await handle.catchUpUnlessStalled() } catch .diskFull {}
        return try handle.store.deliveryState(of: receiver)
    }

    func save(_ state: DeliveryState, of receiver: Receiver) async throws {
        let json = JSONText.bytes(state)
        guard json.count <= Self.stateByteCountMax else {
            throw CommandFailure(description: "too many findings or requests are open")
        }
        _ = try await handle.propose(
            Command(NotificationCommand.saveDeliveryState(name: receiver.name, id: receiver.id, json: json)))
    }
}

/// Runs the ``Dispatcher`` of a ``ClusterSource`` during a leadership.
struct ClusterAnnouncer: LeaderTask {
    let sender: Sender
    let timing: Timing

    func run(with state: StateHandle) async {
        await Dispatcher(source: ClusterSource(node: sender.node, handle: state), sender: sender, timing: timing).run()
    }
}

internal import NIOCore
internal import Raft
internal import Requests
internal import State

/// Starts the leader tasks when this node becomes leader, and cancels them when it loses the leadership.
///
/// Confined to the node's event loop.
final class LeaderTasks {
    private var tasks: [any LeaderTask] = []
    private var leadership: (term: Term, work: Task<Void, Never>)?
    /// The cancelled work of the previous leadership. New work waits for it to finish.
    private var previousWork: Task<Void, Never>?

    /// Replaces the tasks to run while leading. An empty list stops all of them.
    func setTasks(_ tasks: [any LeaderTask], on node: Node) {
        self.tasks = tasks
        cancelWork()
        reconcile(node)
    }

    /// Starts or cancels the tasks to match the node's current role and term.
    func reconcile(_ node: Node) {
        let raftStatus = node.board.facts
        let term = raftStatus.role == .leader ? raftStatus.term : nil
        guard term != leadership?.term else { return }
        cancelWork()
        guard let term, !tasks.isEmpty else { return }
        let log = TermScopedLog(node: node, term: term)
        let stateHandle = node.handle.forLeadership(on: log) { [eventLoop = node.eventLoop] in await eventLoop.sleep($0)
        }
        let work = Task { [tasks, previousWork] in
            await previousWork?.value
            await withDiscardingTaskGroup { group in
                for task in tasks { group.addTask { await task.run(with: stateHandle) } }
            }
        }
        leadership = (term, work)
    }

    private func cancelWork() {
        guard let leadership else { return }
        leadership.work.cancel()
        previousWork = leadership.work
        self.leadership = nil
    }
}

extension EventLoop {
    /// Sleeps for `duration`, or until the task is cancelled.
    fileprivate func sleep(_ duration: Duration) async {
        let wakeUp = makePromise(of: Void.self)
        let timer = scheduleTask(in: TimeAmount(duration)) { wakeUp.succeed() }
        await withTaskCancellationHandler {
            // This future never fails.
            try? await wakeUp.futureResult.get()
        } onCancel: {
            timer.cancel()
            wakeUp.succeed()
        }
    }
}

/// A view of the node's log that accepts proposals only during one leadership term.
private struct TermScopedLog: ReplicatedLog {
    // Weak, so that the node's own tasks do not keep it alive.
    weak let node: Node?
    let term: Term

    func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        guard let node else { return completion(.failure(.stopping)) }
        node.propose(mutation, onlyIn: term, completion: completion)
    }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        guard let node else { return completion(.failure(.stopping)) }
        node.readBarrier(completion: completion)
    }

    var isReadableNow: Bool { node?.isReadableNow ?? false }
}

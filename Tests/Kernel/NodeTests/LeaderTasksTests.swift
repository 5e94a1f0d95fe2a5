import NIOCore
import Requests
import Synchronization
import Testing

@testable import Node

@testable import State

@Suite("The leader's tasks", .timeLimit(.minutes(5)))
struct LeaderTasksTests {
    /// A leader task that only records when it starts and stops.
    private final class RecordingTask: LeaderTask {
        /// The handle passed to each run. `ends` counts the finished runs.
        let handles = Mutex<[StateHandle]>([])
        let ends = Atomic<Int>(0)

        func run(with state: StateHandle) async {
            handles.withLock { $0.append(state) }
            await state.sleep(.milliseconds(1))
            while !Task.isCancelled { await state.sleep(.seconds(3_600)) }
            ends.add(1, ordering: .sequentiallyConsistent)
        }

        var isRunning: Bool { handles.withLock { $0.count } > ends.load(ordering: .sequentiallyConsistent) }
    }

    @Test("tasks start and stop with leadership, and a deposed leader's late proposal is refused")
    func leadership() async throws {
        let cluster = try TestCluster.withLongElectionTimeout()
        let nodes = try await cluster.startAll()
        let tasks = nodes.map { _ in RecordingTask() }
        for (node, task) in zip(nodes, tasks) { await node.lead(with: [task]) }
        let old = try await cluster.leader(among: nodes)
        let index = try #require(nodes.firstIndex { $0 === old })
        try await TestCluster.until("the leader's task") { tasks[index].isRunning }
        #expect(tasks.filter(\.isRunning).count == 1)
        let oldState = try #require(tasks[index].handles.withLock { $0.last })
        #expect(try await oldState.submit(cluster.mutation(1)) == .done)

        _ = try await old.transferLeadership(to: nil).get()
        try await TestCluster.until("the task's move to the next leader") {
            !tasks[index].isRunning && tasks.contains { $0.isRunning }
        }
        await #expect(throws: ProposalFailure.self) { try await oldState.submit(cluster.mutation(2)) }
        let newState = try #require(tasks.first { $0.isRunning }?.handles.withLock { $0.last })
        #expect(try await newState.submit(cluster.mutation(2)) == .done, "the refused mutation was not applied")

        for node in nodes { await node.lead(with: []) }
        try await TestCluster.until("the end of all tasks") { !tasks.contains { $0.isRunning } }
        for node in nodes { await cluster.stop(node) }
    }
}

internal import ArgumentParser
internal import CommandLine

/// Chooses the next node to remove when the cluster has more nodes than the chart asks for.
enum ScaleDown {
    struct Member {
        let id: UInt64
        /// The ordinal of the member's pod; nil for a node outside the StatefulSet, which is never removed.
        let ordinal: Int?
        /// Whether the member is a reachable voter.
        let isServing: Bool
    }

    /// Unreachable nodes are removed first, since each removal needs a majority of the remaining nodes. The leader is
    /// removed last.
    ///
    /// - Returns: Nil if there is no surplus node.
    /// - Throws: ``CommandFailure`` if the remaining nodes would have no majority.
    static func nextToRemove(of members: [Member], nodeCount: Int, leader: UInt64) throws(CommandFailure) -> UInt64? {
        func isSurplus(_ member: Member) -> Bool { member.ordinal.map { $0 >= nodeCount } ?? false }
        func removalOrder(_ member: Member) -> (Int, UInt64) {
            (member.id == leader ? 2 : member.isServing ? 1 : 0, member.id)
        }
        guard let next = members.filter(isSurplus).min(by: { removalOrder($0) < removalOrder($1) }) else { return nil }
        let remainingMembers = members.filter { !isSurplus($0) }
        guard 2 * remainingMembers.count(where: \.isServing) > remainingMembers.count else {
            throw CommandFailure(
                description: "node \(next.id) is removed only when a majority of the nodes that stay answers")
        }
        return next.id
    }
}

/// `conclave kubernetes leave`: runs in a pod before Kubernetes stops its node.
struct LeaveCommand: AsyncParsableCommand {
    /// Time for the Services and proxies on all machines to stop routing to the pod.
    private static let drainTime = Swift.Duration.seconds(5)

    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract:
            "Delay the stop of a pod until it gets no new connections and, if the cluster shrinks, its node is removed.",
        discussion: "Example:\n  conclave kubernetes leave")

    /// Waits until the pod is drained and, during a scale-down, until its node is removed. Kubernetes stops all surplus
    /// pods at once, and they may be a majority, so they must keep voting until the leader has removed them. A removed
    /// node exits, which ends its container and this command; otherwise the end of the pod's grace period does.
    func run() async throws {
        let plan = try ChartPlan.required()
        let kubernetes = KubernetesClient(plan: plan)
        let ordinal = try plan.ownOrdinal()
        let drainDeadline = ContinuousClock.now + Self.drainTime
        // Failed calls are ignored: after an uninstall there is no response, and during a scale-down one failure must
        // not stop a voter.
        var isSurplus = false
        while isSurplus || ContinuousClock.now < drainDeadline {
            if let statefulSet = try? await kubernetes.statefulSet() {
                isSurplus = statefulSet.nodeCount.map { ordinal >= $0 } ?? false
            }
            try await Task.sleep(for: .seconds(1))
        }
    }
}

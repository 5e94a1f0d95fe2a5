internal import ArgumentParser
internal import CommandLine

/// Which node leaves next when the cluster has more than the chart asks for.
enum Shrinking {
    struct Member {
        let id: UInt64
        /// Of its pod; nil for a node that runs elsewhere, which always stays.
        let ordinal: Int?
        /// Whether it has a vote, and answers.
        let isServing: Bool
    }

    /// The nodes that do not answer go first, since each removal needs a majority of those that are left. The leader goes last.
    ///
    /// - Returns: Nil if no node is too many.
    /// - Throws: ``CommandFailure`` if the nodes that stay would have no majority.
    static func next(of members: [Member], nodeCount: Int, leader: UInt64) throws(CommandFailure) -> UInt64? {
        func leaves(_ member: Member) -> Bool { member.ordinal.map { $0 >= nodeCount } ?? false }
        func turn(_ member: Member) -> (Int, UInt64) { (member.id == leader ? 2 : member.isServing ? 1 : 0, member.id) }
        guard let next = members.filter(leaves).min(by: { turn($0) < turn($1) }) else { return nil }
        let staying = members.filter { !leaves($0) }
        guard 2 * staying.count(where: \.isServing) > staying.count else {
            throw CommandFailure(description: "node \(next.id) is removed only when a majority of the nodes that stay answers")
        }
        return next.id
    }
}

/// `conclave kubernetes leave`: runs in a pod before Kubernetes stops its node.
struct LeaveCommand: AsyncParsableCommand {
    /// Until the Services and proxies of all machines have dropped the pod.
    private static let drainTime = Swift.Duration.seconds(5)

    static let configuration = CommandConfiguration(
        commandName: "leave", abstract: "Delay the stop of a pod until it gets no new connections and, if the cluster shrinks, its node is removed.",
        discussion: "Example:\n  conclave kubernetes leave")

    /// Kubernetes stops all surplus pods at once, which may be a majority. So they vote until the leader has removed them. A removed node ends its
    /// container, and this command with it; otherwise the pod's grace period does.
    func run() async throws {
        let plan = try ChartPlan.required()
        let (kubernetes, ordinal, drained) = (KubernetesClient(plan: plan), try plan.ownOrdinal(), ContinuousClock.now + Self.drainTime)
        // A failed call changes nothing: after an uninstall there is no answer, and during a shrink one failure must not stop a voter.
        var isSurplus = false
        while isSurplus || ContinuousClock.now < drained {
            if let set = try? await kubernetes.statefulSet() { isSurplus = set.nodeCount.map { ordinal >= $0 } ?? false }
            try await Task.sleep(for: .seconds(1))
        }
    }
}

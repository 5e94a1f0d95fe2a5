internal import ArgumentParser
internal import CommandLine
internal import Operator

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
                if isSurplus, ContinuousClock.now >= drainDeadline, let generation = statefulSet.metadata.generation {
                    do { try await drain(ordinal, generation: generation, kubernetes) } catch {
                        FileHandles.printToStandardError("Cannot drain the node yet: \(error)")
                    }
                }
            }
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// Ends the node's client connections, and tells the leader once there are none. That must precede the removal,
    /// since a removed node cannot finish its open requests.
    private func drain(_ ordinal: Int, generation: Int, _ kubernetes: KubernetesClient) async throws {
        let report = try AdminClient(directory: DataDirectory(flag: nil)).send(DrainConnectionsRequest())
        guard report.connectionCount == 0 else { return }
        let record = try await kubernetes.releaseRecord()
        guard !record.hasReportedDrained(ordinal, generation: generation) else { return }
        try await kubernetes.updateRecord(record.reportingDrained(ordinal, generation: generation))
    }
}

internal import CommandLine
internal import Crypto
internal import Encodings
internal import FoundationEssentials
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import Raft
internal import State

/// Leader task that reconciles the cluster with its Helm release: it publishes the CA, removes surplus nodes, and runs
/// the plan's steps.
struct ReleaseReconciler: LeaderTask {
    private static let interval = Swift.Duration.seconds(3)
    /// How long surplus pods may take to drain. The removals need the rest of the pods' grace period of two minutes.
    private static let drainTimeout = Swift.Duration.seconds(30)

    let node: NodeContext
    let kubernetes: KubernetesClient
    let failures: ReconcileFailures

    private var plan: ChartPlan { kubernetes.plan }

    func run(with state: StateHandle) async {
        repeat {
            await failures.attempt("Kubernetes API", reconcile)
        } while (try? await Task.sleep(for: Self.interval)) != nil
        failures.reset()
    }

    private func reconcile() async throws {
        let statefulSet = try await kubernetes.statefulSet()
        let record = try await kubernetes.releaseRecord()
        await failures.attempt("replicas") { if let count = statefulSet.nodeCount { try await shrink(to: count) } }
        await failures.attempt("region") { try plan.check(region: node.store.scope.region) }
        await failures.attempt("account") { try plan.check(accounts: try node.store.accounts().map(\.description)) }
        // During a rolling update this pod may have the earlier plan.
        for step in plan.steps where statefulSet.planText == plan.text && !Task.isCancelled {
            await failures.attempt(step.name) { try await apply(step, lastDigest: record.digest(ofStep: step.name)) }
        }
        // Publish last, so that pods waiting for the certificate find the cluster ready for them.
        guard let caCertificate = try ClientCABundle(node.store)?.pem, record.publishing(caCertificate) != nil
        else {
            return
        }
        try await changeRecord { $0.publishing(caCertificate) }
    }

    private func shrink(to count: Int) async throws {
        var hasWaitedForDrain = false
        while !Task.isCancelled {
            let ordinals = try node.store.nodes().filter { $0.state == .active }.map {
                ($0.id.raw, plan.ordinal(ofHost: $0.peerAddress.host))
            }
            guard ordinals.contains(where: { ($1 ?? 0) >= count }) else { return }
            let status = try await node.status()
            let servingNodeIDs = Set(status.nodes.filter { $0.voter && $0.isReachable }.map(\.id))
            let members = ordinals.map { ScaleDown.Member(id: $0, ordinal: $1, isServing: servingNodeIDs.contains($0)) }
            // Re-read the node count: it was read before the members, so it may have been raised and a new pod may have
            // joined in between.
            guard try await kubernetes.statefulSet().nodeCount == count,
                let nodeToRemove = try ScaleDown.nextToRemove(of: members, nodeCount: count, leader: status.node)
            else { return }
            guard hasWaitedForDrain else {
                let surplusOrdinals = members.filter(\.isServing).compactMap(\.ordinal).filter { $0 >= count }
                try await waitUntilDrained(surplusOrdinals, nodeCount: count)
                hasWaitedForDrain = true
                continue
            }
            node.logger.notice(
                "removing a node, as the chart asks for fewer",
                metadata: ["node": "\(nodeToRemove)", "replicas": "\(count)"])
            try await ConclaveSubprocess.run(["cluster", "remove", "--node=\(nodeToRemove)"])
            if nodeToRemove == status.node { return }
        }
    }

    /// Waits until the ``LeaveCommand`` of each pod has reported that its clients have left, or the node count changes.
    /// The timeout covers clients that bypass the Service, and pods that do not report.
    private func waitUntilDrained(_ ordinals: [Int], nodeCount: Int) async throws {
        let deadline = ContinuousClock.now + Self.drainTimeout
        while ContinuousClock.now < deadline {
            // Failed calls are ignored, so that they do not restart the timeout.
            if let statefulSet = try? await kubernetes.statefulSet(), let record = try? await kubernetes.releaseRecord()
            {
                guard statefulSet.nodeCount == nodeCount, let generation = statefulSet.metadata.generation,
                    ordinals.contains(where: { !record.hasReportedDrained($0, generation: generation) })
                else { return }
            }
            try await Task.sleep(for: .seconds(1))
        }
        node.logger.warning(
            "surplus pods have not drained in time; their removal may fail open requests",
            metadata: ["ordinals": "\(ordinals)"])
    }

    /// Runs a step once for each change to its commands, so an operator's manual changes persist until the next one.
    private func apply(_ step: ChartPlan.Step, lastDigest: String?) async throws {
        let digest = step.reverts == true ? nil : try digest(of: step)
        guard digest != lastDigest else { return }
        // A restored or reinstalled cluster already has its seal.
        if try step.seal.map(node.sealNames().contains) != true {
            for command in step.commands {
                try await ConclaveSubprocess.run(
                    try command.map { $0 == ChartPlan.Step.issuerArgument ? try kubernetes.issuer() : $0 })
            }
        }
        // Remove the file seal before the next step schedules a snapshot, which that seal could otherwise open. On
        // failure, the ``PodReconciler`` retries and reports the error.
        if step.seal != nil { try? await node.dropFileSeal(by: plan) }
        node.logger.notice("applied the chart's values", metadata: ["part": "\(step.name)"])
        try await changeRecord { $0.recording(step: step.name, digest: digest) }
    }

    private func digest(of step: ChartPlan.Step) throws -> String {
        var hasher = SHA256Hasher()
        let commands = JSONText.bytes([[node.store.keyring.clusterID]] + step.commands)
        hasher.update(commands.span.bytes)
        for file in step.files ?? [] {
            let content = try PrivateFile.read(file)
            hasher.update(content.bytes)
        }
        return hasher.finalize().hex
    }

    private func changeRecord(_ patch: (ReleaseRecord) -> ReleaseRecord?) async throws {
        while let change = patch(try await kubernetes.releaseRecord()), try await !kubernetes.updateRecord(change) {}
    }
}

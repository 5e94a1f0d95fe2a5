package import FoundationEssentials
internal import NIOCore
internal import Node
internal import PeerLinks
internal import State

internal import struct Raft.NodeID

extension NodeContext {
    /// How long a report waits for a transient condition to clear, such as an election or the first round of checks.
    private static let settleTimeout = Swift.Duration.seconds(2)
    /// Slightly longer than the timeout of a request to another node.
    private static let eventLoopTimeout = Swift.Duration.seconds(4)

    /// Merges the findings of all reachable nodes. Needs no quorum, and takes about six seconds at most.
    ///
    /// - Parameter isRefreshing: Whether each node runs its checks first, and reports what it could not check.
    ///   Background work leaves this off, and gets the findings of the last periodic round.
    package func statusReport(refreshing isRefreshing: Bool = false) async throws -> StatusReport {
        let deadline = ContinuousClock.now + Self.settleTimeout
        var knownLeader = member.node.board.facts.leader?.raw
        while true {
            let (summary, reportedFindings, gaps) = try await gatherFindings(refreshing: isRefreshing)
            var immediateFindings = gaps
            let reportedIdentities = Set(reportedFindings.map(\.identity))
            var isSettled = immediateFindings.allSatisfy {
                $0.gracePeriod == .zero || reportedIdentities.contains($0.identity)
            }
            if isRefreshing, let summary {
                // Only the leader looks for a revert, and one that was elected meanwhile has answered as a follower.
                let isStarting = reportedFindings.contains { $0.code == NodeFindingCode.nodeStarting.rawValue }
                if isStarting || summary.leader != knownLeader { isSettled = false }
                if let leader = summary.leader, leader != knownLeader {
                    immediateFindings.append(.revertUnchecked(on: leader))
                }
                knownLeader = summary.leader
            }
            if isSettled || .now >= deadline {
                let timestampedFindings = immediateFindings.map { finding in
                    var finding = finding
                    finding.since = findings.firstSeenTime(of: finding) ?? member.node.clock.now
                    return finding
                }
                return StatusReport(
                    cluster: summary,
                    findings: reportedFindings
                        + timestampedFindings.filter { !reportedIdentities.contains($0.identity) })
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// Answers `conclave status` synchronously while the disk hangs. A task could not, since all threads that run tasks
    /// may be blocked on the state.
    package func answerWhileDiskHangs(_ line: Data) -> AdminHandler.Response? {
        guard member.isDiskHanging, FindingsRequest(line: line) != nil else { return nil }
        var hangFinding = Finding.diskHangs(on: member.node.id.raw)
        hangFinding.since = member.node.clock.now
        return AdminHandler.Response(json: StatusReport(findings: findings.activeFindings + [hangFinding]))
    }

    /// - Returns: In `reported`, the findings that the nodes report. In `immediate`, findings that say why that list
    ///   may be incomplete; they are displayed without waiting for their grace period.
    private func gatherFindings(refreshing isRefreshing: Bool) async throws -> (
        summary: StatusReport.Summary?, reported: [Finding], immediate: [Finding]
    ) {
        let localNodeID = member.node.id.raw
        guard findings.isComplete else {
            let reason = capabilities.isEmpty ? try await reasonToWait() : .nodeStarting(localNodeID)
            return (nil, findings.activeFindings.filter { $0.identity != reason.identity }, [reason])
        }
        async let query = Self.withTimeout(Self.eventLoopTimeout) {
            try await self.queryNodes(refreshing: isRefreshing)
        }
        let refreshedFindings = isRefreshing ? await findings.refreshedFindings(timeout: Self.eventLoopTimeout) : nil
        let queryResult = await query
        let localFindings = refreshedFindings ?? findings.activeFindings
        guard let (queriedView, answers) = queryResult else {
            return (
                nil, localFindings,
                [.checkFailed("Nodes", on: localNodeID, reason: "its links to the other nodes do not respond")]
            )
        }
        var view = queriedView
        view.peerStatuses.removeAll { answers[$0.id] == nil }
        let status = try status(by: view)
        let reachability = ReachabilityFindings(status: status)
        var reportedFindings = reachability.corrected(localFindings, reportedBy: localNodeID)
        var incompleteReasons: [Finding] = []
        for (id, answer) in answers.sorted(by: { $0.key < $1.key }) {
            do {
                if let list = try JSONDecoder().decode([Finding]?.self, from: Data(answer.readableBytesView)) {
                    reportedFindings += reachability.corrected(list, reportedBy: id)
                } else {
                    incompleteReasons.append(.nodeStarting(id))
                }
            } catch {
                incompleteReasons.append(
                    .checkFailed("Nodes", on: localNodeID, reason: "the findings of node \(id) cannot be read"))
            }
        }
        return (
            StatusReport.Summary(status, backupLag: view.backupLag), reportedFindings,
            incompleteReasons
                + ClusterFindings(status).immediateFindings.withAdviceForDepartedNode(store.recoveryContact.facts)
        )
    }

    /// - Returns: The cluster view, and the encoded findings by node ID.
    private func queryNodes(refreshing isRefreshing: Bool) async throws -> (ClusterView, [UInt64: ByteBuffer]) {
        async let answers = member.queryFindings(refreshing: isRefreshing)
        return (try await member.refreshView(), try await answers)
    }

    /// Returns nil if the work fails or exceeds the timeout. The work is abandoned, not cancelled: an event loop that
    /// is blocked on its disk cannot fire its own timeouts.
    package static func withTimeout<Value: Sendable>(
        _ timeout: Swift.Duration, _ work: @escaping @Sendable () async throws -> Value
    ) async -> Value? {
        let (results, continuation) = AsyncStream.makeStream(of: Value?.self)
        Task { continuation.yield(try? await work()) }
        let timer = Task {
            try await Task.sleep(for: timeout)
            continuation.yield(nil)
        }
        defer { timer.cancel() }
        return await results.first { _ in true } ?? nil
    }
}

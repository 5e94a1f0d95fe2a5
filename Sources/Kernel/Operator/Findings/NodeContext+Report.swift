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
    package func statusReport() async throws -> StatusReport {
        let deadline = ContinuousClock.now + Self.settleTimeout
        while true {
            let (summary, shown, immediate) = try await gatherFindings()
            let known = Set(shown.map(\.identity))
            if .now >= deadline || immediate.allSatisfy({ $0.grace == .zero || known.contains($0.identity) }) {
                let dated = immediate.map { finding in
                    var finding = finding
                    finding.since = findings.firstSeenTime(of: finding) ?? member.node.clock.now
                    return finding
                }
                return StatusReport(cluster: summary, findings: shown + dated.filter { !known.contains($0.identity) })
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// Answers `conclave status` synchronously while the disk hangs. A task could not, since all threads that run tasks
    /// may be blocked on the state.
    package func answerWhileDiskHangs(_ line: Data) -> AdminHandler.Answer? {
        guard member.isDiskHanging, case .findings? = ClusterRequest(line: line) else { return nil }
        var hanging = Finding.diskHangs(on: member.node.id.raw)
        hanging.since = member.node.clock.now
        return AdminHandler.Answer(json: StatusReport(findings: findings.shown + [hanging]))
    }

    /// - Returns: In `shown`, the findings that the nodes report. In `unshown`, the reasons why that list may be
    ///   incomplete, which no grace period may hide.
    private func gatherFindings() async throws -> (summary: StatusReport.Summary?, shown: [Finding], unshown: [Finding])
    {
        let own = member.node.id.raw
        guard findings.isComplete else { return (nil, findings.shown, [.nodeStarting(own)]) }
        guard let (seen, answers) = await Self.withTimeout(Self.eventLoopTimeout, { try await self.queryNodes() })
        else {
            return (
                nil, findings.shown,
                [.checkFailed("Nodes", on: own, reason: "its links to the other nodes do not respond")]
            )
        }
        var view = seen
        var shown: [Finding] = findings.shown
        var unshown: [Finding] = []
        if let answers {
            view.others.removeAll { answers[$0.id] == nil }
            for (id, answer) in answers.sorted(by: { $0.key < $1.key }) {
                do {
                    let list = try JSONDecoder().decode([Finding]?.self, from: Data(answer.readableBytesView))
                    if let list { shown += list } else { unshown.append(.nodeStarting(id)) }
                } catch {
                    unshown.append(.checkFailed("Nodes", on: own, reason: "the findings of node \(id) cannot be read"))
                }
            }
        }
        let status = try status(by: view)
        return (StatusReport.Summary(status), shown, unshown + ClusterFindings(status).immediateFindings)
    }

    /// - Returns: The cluster view, and the encoded findings by node ID. The findings are nil until all nodes support
    ///   the request.
    private func queryNodes() async throws -> (ClusterView, [UInt64: ByteBuffer]?) {
        guard member.node.board.featureLevel >= .v0_9 else { return (try await member.refreshView(), nil) }
        async let answers = member.queryFindings()
        return (try await member.refreshView(), try await answers)
    }

    /// Returns nil if the work fails or exceeds the limit. The work is abandoned, not cancelled: an event loop that is
    /// blocked on its disk cannot fire its own timeouts.
    private static func withTimeout<Value: Sendable>(
        _ limit: Swift.Duration, _ work: @escaping @Sendable () async throws -> Value
    ) async -> Value? {
        let (results, continuation) = AsyncStream.makeStream(of: Value?.self)
        Task { continuation.yield(try? await work()) }
        let timer = Task {
            try await Task.sleep(for: limit)
            continuation.yield(nil)
        }
        defer { timer.cancel() }
        return await results.first { _ in true } ?? nil
    }
}

internal import CommandLine
internal import API
internal import AuditRecords
package import AuditTrail
package import Logging
internal import Node
internal import Operator
package import Processes
package import State

internal import struct Raft.NodeID

/// Closes running nodes: each restarts without its keys and waits for an operator, even if a seal is available.
/// Reachable nodes are notified directly, which needs no quorum. The others find the close command in the log.
package struct NodeCloser: Sendable {
    /// How long to wait for the close command to commit before closing the nodes that are needed to commit it.
    private static let commitTimeoutMilliseconds: UInt64 = 1_000
    /// A close number that is more than this many milliseconds ahead is assumed to come from a wrong clock.
    private static let clockSkewMillisecondsMax: UInt64 = 600_000

    let closeMarker: CloseMarker
    private let store: StateStore
    private let trail: Trail?
    private let process: ProcessEvents
    private let logger: Logger

    package init(closeMarker: CloseMarker, store: StateStore, trail: Trail?, process: ProcessEvents, logger: Logger) {
        self.closeMarker = closeMarker
        self.store = store
        self.trail = trail
        self.process = process
        self.logger = logger
    }

    /// Closes the other nodes, and marks this node as closed. This node stops later, in ``stopIfClosed()``, once the
    /// operator has the response.
    func closeAll(_ member: ClusterMember) async throws -> ClosingReport {
        let number = max(CloseMarker.currentCloseNumber, try SealRecord.lastClose(in: store).number + 1)
        let isLocalNodeClosed = markClosed(number)
        // Applying the close reads the members. Without them, this node would restart before it has told the others.
        let isCommitted = activeNodes == nil ? false : await commitClose(number, member)
        let nodes = activeNodes ?? member.node.board.facts.membership.membership.members
        let closeTasks = nodes.map { id in
            Task { id == member.node.id ? isLocalNodeClosed : await member.closePeer(id, closing: number) }
        }
        var report = ClosingReport(closed: [], notClosed: [], recorded: isCommitted)
        for (id, answer) in zip(nodes, closeTasks) {
            if await answer.value { report.closed.append(id.raw) } else { report.notClosed.append(id.raw) }
        }
        return report
    }

    /// Nil if the members cannot be read.
    private var activeNodes: [NodeID]? {
        // Error ignored: the Raft membership is the fallback.
        try? store.nodes().filter { $0.state == .active }.map(\.id)
    }

    private func commitClose(_ number: UInt64, _ member: ClusterMember) async -> Bool {
        // Error ignored: the report tells the operator whether the command was committed in time.
        Task { _ = try? await member.proposeAndWait(.seals(.close(number: number))) }
        for _ in 0..<Self.commitTimeoutMilliseconds / 10 {
            if let lastClose = try? SealRecord.lastClose(in: store), lastClose.number >= number { return true }
            try? await Task.sleep(for: .milliseconds(10))
        }
        return false
    }

    /// Closes and stops this node. Returns false, without stopping, if the closed status could not be persisted.
    package func close(_ number: UInt64) -> Bool {
        guard markClosed(number) else { return false }
        process.stop(.closed)
        return true
    }

    func stopIfClosed() { if closeMarker.state.isClosed { process.stop(.closed) } }

    private func markClosed(_ number: UInt64) -> Bool {
        do { try closeMarker.markClosed(number) } catch {
            logger.error("the node cannot be closed; stop it", metadata: ["error": "\(error)"])
            return false
        }
        if let trail, trail.recording.isOn {
            trail.recordEvent(AuditFields(.act, SealsAuditAction.nodeClosed).with(.ok))
        }
        return true
    }

    /// Watches the replicated state for a close that this node has missed. Runs until cancelled.
    func pollForMissedClose(as node: NodeID, by clock: ClusterClock, applier: Applier) async {
        var handledNumber = closeMarker.state.number
        let task = PeriodicTask("follow 'conclave operator close'", store, logger, retryDelayMax: .seconds(1))
        await task.run(every: .milliseconds(100)) {
            let visibleIndex = applier.visibleIndex
            let lastClose = try SealRecord.lastClose(in: store)
            let trustedNow = clock.trustedNow
            if let now = trustedNow {
                let latestPlausibleNumber = max(UInt64(now.millisecondsSince1970), lastClose.number)
                if handledNumber > latestPlausibleNumber + Self.clockSkewMillisecondsMax,
                    (try? closeMarker.lowerNumber(to: latestPlausibleNumber)) != nil
                {
                    handledNumber = latestPlausibleNumber
                }
            }
            guard lastClose.number > handledNumber, lastClose.nodes.contains(node) else {
                if trustedNow != nil { await applier.waitForCommit(beyond: visibleIndex) }
                return
            }
            // A very recent close is left to the initiating node, which is about to send its request and needs a
            // response.
            if CloseMarker.currentCloseNumber &- lastClose.number < 2 * Self.commitTimeoutMilliseconds { return }
            guard lastClose.number <= closeMarker.state.number || close(lastClose.number) else {
                throw CommandFailure("its data directory cannot be written, so stop the node")
            }
            handledNumber = lastClose.number
        }
    }
}

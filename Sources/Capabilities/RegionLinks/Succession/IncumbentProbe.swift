package import NIOCore
package import Replicas
internal import State

/// Finds out whether the cluster that serves a paired region still answers, whichever side dials, and even while the
/// link is paused. By default, a copy does not count, nor does a dialled node without a quorum.
package struct IncumbentProbe: Sendable {
    /// Allows the incumbent an election. Both timeouts are shorter than that of the greeting which waits for them.
    private static let probeTimeout = Duration.seconds(4)
    /// Longer than the incumbent waits before it dials again.
    private static let challengeTimeout = Duration.seconds(6)

    private let localCluster: LocalClusterContext
    private let record: RegionRecord
    private let group: any EventLoopGroup

    private var store: StateStore { localCluster.store }

    package init(localCluster: LocalClusterContext, record: RegionRecord, group: any EventLoopGroup) {
        self.localCluster = localCluster
        self.record = record
        self.group = group
    }

    /// - Parameter countsAnyNode: Whether any dialled node that proves its membership counts, even without a quorum.
    package func isAnswered(countingAnyNode countsAnyNode: Bool = false) async throws -> Bool {
        let incumbentID = try store.replicas.timeline(ofRegion: record.region.name)?.id
        return try await isAnswered(by: incumbentID, otherThan: nil, countingAnyNode: countsAnyNode)
    }

    /// - Parameter senderID: A cluster that claims the incumbent's place, and may run at its addresses.
    func isAnswered(
        by incumbentID: TimelineID?, otherThan senderID: TimelineID?, countingAnyNode countsAnyNode: Bool = false
    ) async throws -> Bool {
        guard !record.region.endpoints.isEmpty else { return try await isChallengeAnswered() }
        let credential = try await localCluster.credential()
        let request = try makeRequest()
        let runtime = localCluster.runtime
        // A probe returns whether it has found the incumbent, and the timer returns nil.
        let isFound = await withTaskGroup(of: Bool?.self) { tasks in
            defer { tasks.cancelAll() }
            for endpoint in record.region.endpoints {
                tasks.addTask {
                    // Error ignored: a node that cannot be reached does not answer, which is the result.
                    guard let link = try? await runtime.connect(to: endpoint, of: record, as: credential, on: group)
                    else { return false }
                    if countsAnyNode { return true }
                    let other: ClusterIntroduction
                    do throws(RegionLinkFailure) { other = try await link.greet(with: request).introduction } catch {
                        // A cluster whose greeting is refused may be the incumbent.
                        return error == .levelTooLow
                    }
                    let id = other.timeline.id
                    return other.claimsRegion && id != senderID && (incumbentID == nil || id == incumbentID)
                }
            }
            tasks.addTask {
                try? await runtime.sleep(for: Self.probeTimeout)
                return nil
            }
            for _ in record.region.endpoints {
                guard case let isIncumbent?? = await tasks.next() else { break }
                if isIncumbent { return true }
            }
            return false
        }
        // Cancelled probes fail, which must not count as silence.
        try Task.checkCancellation()
        return isFound
    }

    /// Whether the first node that answers is below `FeatureLevel.oldestServed`.
    package func findsLevelTooLow() async throws -> Bool {
        let (credential, request) = (try await localCluster.credential(), try makeRequest())
        for endpoint in record.region.endpoints {
            do throws(RegionLinkFailure) {
                let link = try await localCluster.runtime.connect(to: endpoint, of: record, as: credential, on: group)
                _ = try await link.greet(with: request)
                return false
            } catch {
                if error == .levelTooLow { return true }
            }
        }
        return false
    }

    /// Returns a greeting that claims nothing, so that the region stores nothing from it.
    private func makeRequest() throws -> GreetingRequest {
        var probe = try localCluster.introduction(to: record)
        probe.claimsRegion = false
        probe.isProbe = true
        return GreetingRequest(members: RegionMembership(), level: try store.level(), introduction: probe)
    }

    /// Waits for a request from an incumbent that cannot be dialled. Its link may end at any node, so the challenge
    /// goes through the log.
    private func isChallengeAnswered() async throws -> Bool {
        let (region, startIndex) = (record.region.name, try store.committedIndex())
        func isAnswered() throws -> Bool {
            try store.replicas.succession(ofRegion: region).lastAnswerIndex > startIndex
        }
        let outcome = try await localCluster.handle.proposeAndWait(
            Command(SuccessionCommand.setChallenged(region: region, true)))
        if outcome != .failed(.expired) { try outcome.throwIfRefused() }
        let deadline = localCluster.runtime.now + Self.challengeTimeout
        while localCluster.runtime.now < deadline, try !isAnswered() {
            try await localCluster.runtime.sleep(for: Outbox.pollInterval)
        }
        try await localCluster.handle.catchUp()
        return try isAnswered()
    }
}

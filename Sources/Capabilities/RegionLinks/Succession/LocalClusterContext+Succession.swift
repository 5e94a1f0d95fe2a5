internal import CommandLine
package import NIOCore
internal import Replicas
package import State

/// This cluster's side of the links to one region. A session ends when it changes.
struct LinkMode: Equatable, Sendable {
    let claimsRegion: Bool
    /// Whether only read-only channels may send. Always true without a claim.
    let isPaused: Bool
}

extension LocalClusterContext {
    /// How long a region that cannot be dialled may take to dial again, and to look for the original.
    private static let verdictTimeout = Duration.seconds(12)

    // MARK: Operator commands

    /// Makes a copy or a superseded cluster the successor, and asks each paired region to accept it. Ends no pause, and
    /// is safe to repeat.
    ///
    /// - Parameter overrulesRecovery: Whether the operator has confirmed a plan that undoes a `cluster recover`.
    /// - Returns: The regions that have given no verdict. Each may still refuse later.
    /// - Throws: ``CommandFailure`` if a region accepts another cluster. The succession is then undone.
    @discardableResult
    package func declareSuccession(on group: any EventLoopGroup, overrulesRecovery: Bool = false) async throws
        -> [String]
    {
        try await handle.catchUp()
        try await overruleRecovery(isConfirmed: overrulesRecovery)
        let before = try store.timeline()
        if before.role == .superseded, let name = before.rejectedBy,
            let region = try store.replicas.region(name)?.region
        {
            try await requireApproval(of: before.id, by: region, on: group)
        }
        if !before.isActive {
            try await handle.proposeAndWait(Command(TimelineCommand.declareSuccession)).throwIfRefused()
        }
        try await waitForVerdicts(on: group)
        let timeline = try store.timeline()
        guard let region = timeline.rejectedBy else {
            let silentRegions = try regionsWithoutVerdict().map(\.name)
            guard before.role == .superseded, let region = before.rejectedBy, silentRegions.contains(region) else {
                return silentRegions
            }
            // The successor is known to exist, so silence must not lift the fence.
            let command = SuccessionCommand.recordVerdict(region: region, .superseded, on: timeline.id)
            try await handle.proposeAndWait(Command(command)).throwIfRefused()
            throw CommandFailure(
                "this cluster stays superseded, because region \(region) does not answer; if that region "
                    + "and the successor are both lost, first run 'conclave region remove \(region)'")
        }
        let reason =
            timeline.role == .superseded
            ? "has accepted a successor of this cluster, so nothing is resumed; to return to this cluster,"
            : "refuses this successor, because the original still answers there, or has removed a node since the "
                + "restore; stop the original, or"
        throw CommandFailure(
            "region \(region) \(reason) run 'conclave region resume \(store.scope.region) "
                + "--accept-timeline \(timeline.id)' in \(region), and then repeat this command")
    }

    /// Keeps a superseded cluster fenced until the region that reported its successor has approved its return.
    private func requireApproval(of id: TimelineID, by region: Region, on group: any EventLoopGroup) async throws {
        // Error ignored: without the approval, the check below fails.
        _ = try? await RegionDialer(localCluster: self, region: region, group: group).connect()
        let deadline = runtime.now + Self.verdictTimeout
        while try !store.replicas.succession(ofRegion: region.name).hasApprovedReturn {
            guard region.endpoints.isEmpty, runtime.now < deadline else {
                throw CommandFailure(
                    "this cluster stays superseded, because region \(region.name) has accepted a "
                        + "successor; to return to it, first run 'conclave region resume \(store.scope.region) "
                        + "--accept-timeline \(id)' there, or if that region and the successor are both lost, "
                        + "'conclave region remove \(region.name)' here")
            }
            try await runtime.sleep(for: Outbox.pollInterval)
        }
    }

    private func waitForVerdicts(on group: any EventLoopGroup) async throws {
        let deadline = runtime.now + Self.verdictTimeout
        for region in try regionsWithoutVerdict() where try !region.endpoints.isEmpty && store.timeline().isActive {
            // Error ignored: the caller reports each region that has given no verdict.
            _ = try? await RegionDialer(localCluster: self, region: region, group: group).connect()
        }
        while !Task.isCancelled, runtime.now < deadline, try store.timeline().isActive,
            try regionsWithoutVerdict().contains(where: \.endpoints.isEmpty)
        {
            try? await runtime.sleep(for: Outbox.pollInterval)
        }
    }

    private func regionsWithoutVerdict() throws -> [Region] {
        try store.replicas.regions().map(\.region).filter { try !store.replicas.isSuccessionAccepted(by: $0.name) }
    }

    /// Asks the region, since a copy's record is as old as its backup. Returns nil if it cannot be dialled.
    package func currentTimeline(of name: String, on group: any EventLoopGroup) async throws -> ClusterTimeline? {
        guard let region = try store.replicas.region(name)?.region else { return nil }
        let dialer = RegionDialer(localCluster: self, region: region, group: group)
        // Error ignored: the caller reports that the region could not be asked.
        return try? await dialer.connect().greeting.introduction.timeline
    }

    // MARK: Links

    func claimsRegion(towards record: RegionRecord) throws -> Bool {
        try store.timeline().claimsRegion(towards: record)
    }

    func linkMode(for record: RegionRecord) throws -> LinkMode {
        let claimsRegion = try claimsRegion(towards: record)
        return LinkMode(
            claimsRegion: claimsRegion,
            isPaused: try !store.replicas.deliveryPermission(to: record.region.name).isAllowed)
    }

    /// - Parameter remote: The receiver, if this cluster has judged it.
    func introduction(to record: RegionRecord, judging remote: RemoteCluster? = nil) throws -> ClusterIntroduction {
        let timeline = try store.timeline()
        var introduction = ClusterIntroduction(
            timeline: timeline, claimsRegion: timeline.claimsRegion(towards: record), members: try membership(),
            endpoints: try record.configuredEndpoints.local ?? endpoints())
        guard let remote, let id = remote.timeline else { return introduction }
        let succession = try store.replicas.succession(ofRegion: record.region.name)
        let verdict = remote.verdict ?? (succession.isApproved(id, at: clock()) ? .approved : nil)
        // A copy takes every claim at face value, so an acceptance is reported only once it is stored.
        if let verdict, verdict != .accepted || succession.timeline?.id == id, !remote.isVerdictWithheld {
            introduction.judgement = .init(verdict: verdict, timeline: id)
        }
        return introduction
    }

    /// Whether `remote` was accepted, and has not been replaced since.
    func isIncumbent(_ remote: RemoteCluster, of region: String) throws -> Bool {
        try remote.verdict == .accepted
            && store.replicas.timeline(ofRegion: region).map { $0.id == remote.timeline } ?? true
    }

    /// A copy's record of the incumbent is as old as its backup, so it compares with any cluster that claims the region.
    func maySend(to remote: RemoteCluster, of record: RegionRecord) throws -> Bool {
        try claimsRegion(towards: record) ? isIncumbent(remote, of: record.region.name) : remote.verdict == .accepted
    }

    /// Refuses deliveries from any cluster but the incumbent, and those that a copy would take in its original's place.
    func checkMayReceive(from remote: RemoteCluster, of record: RegionRecord) throws {
        guard try claimsRegion(towards: record), try isIncumbent(remote, of: record.region.name) else {
            throw remote.timeline == nil ? RegionRefusal.unavailable : .notAccepted
        }
    }

    /// Handles a delivery, as far as its sender is entitled.
    func answer(_ delivery: Delivery, from remote: RemoteCluster, of record: RegionRecord) async throws -> ByteBuffer {
        let access = channelTypes.first { $0.kind == delivery.kind }?.access ?? .session
        let isReadOnly = delivery.session == ReadOnlyOutbox.session
        guard !isReadOnly || access != .session else { throw RegionRefusal.sessionEnded }
        let isCopyComparing =
            try isReadOnly && access == .fromCopy && remote.verdict == nil && claimsRegion(towards: record)
        if !isCopyComparing { try checkMayReceive(from: remote, of: record) }
        return try await receive(delivery, from: record.region.name)
    }
}

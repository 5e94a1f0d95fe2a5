internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Operator
internal import Recovery
internal import RegionLinks
internal import Replicas
internal import State

/// Pauses or resumes replication to a region. The answer is nil unless it resumes a region that a restore has paused.
struct SetRegionPausedRequest: AdminRequest {
    let isPaused: Bool
    let region: String

    enum CodingKeys: String, CodingKey {
        case isPaused = "_0"
        case region
    }

    static let path = ["region", "_0", "setPaused"]
    static let impact = AdminImpact.needsConsent
    var timeoutSeconds: Int { isPaused ? 60 : 600 }
    var auditFields: AuditFields? {
        AuditFields(.write, isPaused ? ReplicasAuditAction.pauseRegion : .resumeRegion, ["region": region])
    }

    func answer(on node: NodeContext) async throws -> ResumePlan? {
        let handler = try node.regionHandler()
        guard isPaused else { return try await handler.resume(region: region) }
        try await handler.pause(region: region)
        return nil
    }
}

/// `conclave region resume --accept-timeline`: overrides this region's refusal of a successor, or returns to a
/// superseded cluster.
struct AcceptTimelineRequest: AdminRequest {
    let region: String
    let timeline: String

    static let path = ["acceptTimeline", "_0"]
    static let impact = AdminImpact.needsConsent
    var auditFields: AuditFields? {
        AuditFields(.write, ReplicasAuditAction.approveTimeline, ["region": region, "timeline": timeline])
    }

    func answer(on node: NodeContext) async throws {
        let handler = try node.regionHandler()
        guard let id = TimelineID(timeline.trimmed) else {
            throw CommandFailure(
                "a timeline is 16 hexadecimal digits; 'conclave status' in the refused cluster shows it")
        }
        try await handler.approveTimeline(id, ofRegion: region)
    }
}

extension RegionHandler {
    /// Accepts the next claim of the cluster with this timeline, whether or not the region's present cluster answers.
    func approveTimeline(_ id: TimelineID, ofRegion region: String) async throws {
        try validateName(region)
        try requireSuccess(
            try await localCluster.handle.proposeAndWait(Command(SuccessionCommand.approve(region: region, id))),
            "the timeline is not accepted")
    }
}

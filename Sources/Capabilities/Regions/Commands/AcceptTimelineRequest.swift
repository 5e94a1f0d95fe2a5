internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Operator
internal import RegionLinks
internal import Replicas
internal import State

/// `conclave region resume --accept-timeline`: overrides this region's refusal of a successor, or returns to a
/// superseded cluster.
struct AcceptTimelineRequest: AdminRequestEnum {
    let region: String
    let timeline: String

    static var jsonWrapperKey: String? { "acceptTimeline" }
    var timeoutSeconds: Int { 60 }

    var auditFields: AuditFields? {
        AuditFields(.write, ReplicasAuditAction.approveTimeline, ["region": region, "timeline": timeline])
    }

    func send(to node: LocalNodeOptions) throws {
        _ = try node.sendRequest(self)
        node.printSuccess(
            "The cluster with timeline \(timeline.trimmed) becomes region \(region) when you run 'conclave operator "
                + "resume' there within a day. The cluster that it replaces then refuses writes.")
    }

    func answer(by handler: RegionHandler?) async throws -> AdminHandler.Response {
        guard let handler else { throw CommandFailure.notServingYet }
        guard let id = TimelineID(timeline.trimmed) else {
            throw CommandFailure(
                "a timeline is 16 hexadecimal digits; 'conclave status' in the refused cluster shows it")
        }
        try await handler.approveTimeline(id, ofRegion: region)
        return AdminHandler.Response()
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

internal import AuditRecords
internal import CommandLine
internal import Keyring
internal import Operator

/// Closes every node of the cluster.
struct CloseClusterRequest: AdminRequest {
    static let path = ["seals", "_0", "close"]
    static let impact = AdminImpact.intended
    var auditFields: AuditFields? { AuditFields(.write, SealsAuditAction.closeCluster) }

    func answer(on node: NodeContext) async throws -> ClosingReport {
        let handler = try node.sealHandler
        var report = try await handler.closer.closeAll(node.member)
        report.stopLocalNode = { _ in handler.closer.stopIfClosed() }
        return report
    }

    static func response(for report: ClosingReport) -> AdminHandler.Response {
        var response = AdminHandler.Response(json: report)
        response.stream = report.stopLocalNode
        return response
    }
}

/// Asks whether the node is sealed, closed or open.
struct GetSealStateRequest: AdminRequest {
    static let path = ["seals", "_0", "state"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> SealState {
        guard !CloseMarker(of: node.directory).state.isClosed else {
            throw CommandFailure("the node is closing; try again")
        }
        return SealState(status: .open)
    }
}

/// Opens a ``SealedNode``. A node that is open already only records that it may stay so.
struct OpenNodeRequest: AdminRequest {
    /// A share, encrypted to ``SealState/recipient``. Nil tries the node's unattended seals.
    let share: [UInt8]?

    static let path = ["seals", "_0", "open"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var timeoutSeconds: Int { SealHandler.sealTestTimeoutSeconds }
    var auditFields: AuditFields? { AuditFields(.write, share == nil ? SealsAuditAction.openNode : .enterShare) }

    func answer(on node: NodeContext) async throws -> SealState {
        let state = try await GetSealStateRequest().answer(on: node)
        try CloseMarker(of: node.directory).markOpen()
        return state
    }
}

/// The result of `conclave operator close`: the IDs of the nodes that have and have not confirmed that they are closed.
struct ClosingReport: Codable, Sendable {
    var closed: [UInt64]
    var notClosed: [UInt64]
    /// Whether the close command is committed to the log, where the nodes that are still open will find it.
    var recorded: Bool
    /// Runs on the answering node once it has sent this report.
    var stopLocalNode: AdminStream.Body?

    enum CodingKeys: CodingKey { case closed, notClosed, recorded }
}

struct SealState: Codable, Sendable {
    static let shareContext = Array("conclave-share-1".utf8)

    enum Status: String, Codable, Sendable {
        /// No seal has opened the node yet.
        case sealed
        /// The node tries no seal until an operator opens it.
        case closed
        case opening
        case open
    }

    var status: Status
    var shares: ShareCollector.Progress?
    /// The key that shares are encrypted to in transit, because the memory of a request's text is not wiped.
    var recipient: SealRecipient?
}

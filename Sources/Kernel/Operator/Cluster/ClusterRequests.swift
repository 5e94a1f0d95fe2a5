package import AuditRecords
internal import CommandLine
internal import Node
internal import Requests
internal import State

internal import struct Raft.NodeID

struct ClusterStatusRequest: AdminRequest {
    static let path = ["status"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var timeoutSeconds: Int { 10 }
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> ClusterStatus { try await node.status() }
}

package struct FindingsRequest: AdminRequest {
    package static let path = ["findings"]
    package static let impact = AdminImpact.harmless
    package static let isAnsweredBeforeServing = true
    package var timeoutSeconds: Int { 10 }
    package var auditFields: AuditFields? { nil }

    package init() {}

    package func answer(on node: NodeContext) async throws -> StatusReport {
        try await node.statusReport(refreshing: true)
    }
}

struct TransferLeadershipRequest: AdminRequest {
    /// Nil for the voter that has caught up best.
    let to: UInt64?

    static let path = ["transferLeadership"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var auditFields: AuditFields? {
        AuditFields(.write, KernelAuditAction.transferLeadership, ["node": to?.description])
    }

    func answer(on node: NodeContext) async throws {
        if let problem = try await node.member.transferLeadership(to: to.map(NodeID.init)) {
            throw CommandFailure(problem)
        }
    }
}

/// Sets whether the cluster stays at its feature level. Answered once the other nodes have received the change.
struct HoldUpgradeRequest: AdminRequest {
    let isHeld: Bool

    enum CodingKeys: String, CodingKey { case isHeld = "_0" }

    static let path = ["holdUpgrade"]
    static let impact = AdminImpact.harmless
    static let isAnsweredBeforeServing = true
    var auditFields: AuditFields? { AuditFields(.write, isHeld ? KernelAuditAction.holdUpgrade : .activateUpgrade) }

    func answer(on node: NodeContext) async throws {
        if let problem = try await node.member.holdUpgrade(isHeld) { throw CommandFailure(problem) }
    }
}

/// Streams an encrypted snapshot of the state.
package struct SnapshotRequest: AdminRequest {
    /// If true, the node uses its own state without first catching up with the cluster.
    let isLocal: Bool

    package static let path = ["snapshot"]
    package static let impact = AdminImpact.harmless
    package static let isAnsweredBeforeServing = true
    package var auditFields: AuditFields? {
        AuditFields(.read, KernelAuditAction.saveSnapshot, ["local": "\(isLocal)"])
    }

    package init(isLocal: Bool) { self.isLocal = isLocal }

    package func answer(on node: NodeContext) async throws -> AdminStream.Body {
        do {
            // A local snapshot may be the last copy, so it gives a slow disk more time.
            if isLocal {
                await node.member.node.applier.commitAppliedEntries(timeoutSeconds: 10)
            } else {
                try await node.member.catchUp()
            }
        } catch ProposalFailure.unavailable {
            throw CommandFailure("\(ProposalFailure.unavailable), or save what this node has with --local")
        }
        return { [member = node.member] stream in
            try member.sendSnapshot(isCancelled: { stream.isEnded }, to: { stream.send($0) })
        }
    }
}

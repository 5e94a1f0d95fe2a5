internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Node
internal import Operator
internal import Raft
internal import State

/// The first step of `conclave audit enable` and `disable`. It is audited before ``AwaitAuditSwitchRequest`` makes any
/// node stop recording.
struct SetAuditSwitchRequest: AdminRequest {
    let isOn: Bool

    static let path = ["auditSwitch", "_0", "set"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { AuditFields(.write, isOn ? AuditCapabilityAction.switchAuditOn : .switchAuditOff) }

    func answer(on node: NodeContext) async throws {
        let switchMonitor = try node.capability(AuditCapability.self).switchMonitor
        let author = "\(LocalCaller.current?.name ?? "an operator") on node \(node.member.node.id)"
        let outcome = try await node.member.proposeAndWait(.setAuditSwitch(SetAuditSwitch(isOn: isOn, by: author)))
        if case .failed(let failure) = outcome {
            throw CommandFailure("the audit trail was not switched: \(failure); try again")
        }
        // Wait until this node is recording, so that this request itself is audited.
        if isOn, let recording = node.trail?.recording { await switchMonitor?.poll { recording.isOn } }
    }
}

/// Waits for all nodes to confirm the switch. A node that does not confirm "on" starts recording anyway once its lease
/// on the "off" state expires.
struct AwaitAuditSwitchRequest: AdminRequest {
    static let path = ["auditSwitch", "_0", "wait"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> SwitchReport {
        guard let auditSwitch = try node.store.auditSwitch() else {
            throw CommandFailure("the audit trail was never switched")
        }
        let deadline = ContinuousClock.now + .seconds(auditSwitch.isOn ? RecordingState.leaseSeconds + 1 : 3)
        try node.capability(AuditCapability.self).switchMonitor?.triggerCheck()
        while true {
            let statuses = try await node.member.refreshView().allStatuses
            let nodeReports = try node.store.nodes().filter { $0.state == .active }.map { record in
                SwitchReport.NodeReport(
                    record.id.raw, statuses.first { $0.id == record.id.raw }, following: auditSwitch)
            }
            let isConfirmed = !nodeReports.contains { $0.state == .unconfirmed }
            if isConfirmed, auditSwitch.isOn { try await waitForFindingToClear(on: node) }
            if isConfirmed || .now > deadline { return SwitchReport(on: auditSwitch.isOn, nodes: nodeReports) }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Waits for the finding `audit-off` to clear. Nodes refresh findings every two seconds; until then the metric and
    /// the notifications would contradict the command.
    private func waitForFindingToClear(on node: NodeContext) async throws {
        let deadline = ContinuousClock.now + .seconds(3)
        while .now < deadline,
            (try? await node.statusReport())?.findings.contains(where: { $0.code == AuditFindingCode.auditOff.rawValue }
            ) == true
        {
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}

/// Reports how each node has responded to a change of the audit switch.
struct SwitchReport: Codable, Sendable {
    enum NodeSwitchState: String, Codable {
        /// The node has applied the switch.
        case follows
        /// The node's own `audit` setting overrides the switch.
        case ownSetting = "own_setting"
        /// The node did not answer, or has not caught up.
        case unconfirmed
    }

    struct NodeReport: Codable {
        let node: UInt64
        let state: NodeSwitchState
        /// Nil for a node that has not confirmed.
        let recording: Bool?
    }

    let on: Bool
    let nodes: [NodeReport]
}

extension SwitchReport.NodeReport {
    fileprivate init(_ id: UInt64, _ status: NodeStatus?, following auditSwitch: AuditSwitch) {
        guard let status, status.auditSwitchIndex ?? .max >= auditSwitch.changedAtIndex else {
            self.init(node: id, state: .unconfirmed, recording: nil)
            return
        }
        self.init(
            node: id, state: status.auditSwitchIndex == nil ? .ownSetting : .follows, recording: status.audit != .off)
    }
}

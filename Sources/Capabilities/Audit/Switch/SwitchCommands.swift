internal import ArgumentParser
internal import CommandLine
internal import Operator

extension AuditCommands {
    struct Enable: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "enable", abstract: "Make every node record its calls in the audit trail, without a restart.",
            discussion: """
                Run it on any node. A node with its own setting 'audit' keeps that setting. If it differs, the exit status is 1.

                Example:
                  conclave audit enable --data-dir /var/lib/conclave
                """)

        @OptionGroup var node: LocalNodeOptions

        func run() throws { try node.switchAudit(isOn: true) }
    }

    struct Disable: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "disable", abstract: "Make every node stop recording, without a restart. The records stay.",
            discussion: """
                Run it on any node. A node with its own setting 'audit' keeps that setting. If it differs, the exit status is 1.

                Example:
                  conclave audit disable --data-dir /var/lib/conclave
                """)

        @OptionGroup var node: LocalNodeOptions

        func run() throws { try node.switchAudit(isOn: false) }
    }
}

extension LocalNodeOptions {
    fileprivate func switchAudit(isOn: Bool) throws {
        try send(SetAuditSwitchRequest(isOn: isOn))
        let (report, json) = try sendKeepingJSON(AwaitAuditSwitchRequest())
        try CommandReport(nodeJSON: json, verbatim: ColouredText(report.text), failure: report.failure(wanting: isOn))
            .print(as: format)
    }
}

extension SwitchReport {
    var text: String {
        let headline =
            on
            ? "The audit trail is on." : "The audit trail is off. Its records stay, and can be searched and verified."
        return ([headline] + nodes.compactMap(remark)).map { $0 + "\n" }.joined()
    }

    /// A node that has not confirmed is no failure, since it follows the switch as soon as it has caught up.
    fileprivate func failure(wanting isOn: Bool) -> CommandFailure? {
        guard on == isOn else { return CommandFailure("somebody has switched the audit trail back meanwhile") }
        let contrary = nodes.filter { $0.state == .ownSetting && $0.recording != on }.map { "node \($0.node)" }
        guard !contrary.isEmpty else { return nil }
        return CommandFailure(
            "the audit trail stays \(on ? "off" : "on") for \(contrary.listed()); remove the setting 'audit' or "
                + "CONCLAVE_AUDIT there, and restart")
    }

    private func remark(on nodeReport: NodeReport) -> String? {
        switch nodeReport.state {
        case .follows: nil
        case .ownSetting where nodeReport.recording == on:
            "Node \(nodeReport.node) has its own setting 'audit: \(on)', and does not follow this switch."
        case .ownSetting:
            "Node \(nodeReport.node) \(on ? "records nothing" : "keeps recording"): its own setting 'audit: \(!on)' wins. "
                + "Remove that setting or CONCLAVE_AUDIT, and restart the node."
        case .unconfirmed where on:
            "Node \(nodeReport.node) has not confirmed. Unless it has 'audit: false', it records every call that it answers."
        case .unconfirmed:
            "Node \(nodeReport.node) has not confirmed. Unless it has 'audit: true', it stops recording when it has caught up."
        }
    }
}

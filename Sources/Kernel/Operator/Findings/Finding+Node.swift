internal import Encodings
package import State

/// Findings about the node's own process.
extension Finding {
    static func diskHangs(on node: UInt64) -> Finding {
        Finding(
            NodeFindingCode.diskHangs, subject: "node \(node)",
            text: "The disk of node \(node) does not finish a write, so the node serves no clients.",
            advice: "Repair the disk of node \(node). The node then returns by itself.")
    }

    static func diskSlow(on node: UInt64) -> Finding {
        Finding(
            NodeFindingCode.diskSlow, subject: "node \(node)",
            text:
                "Within the last minute, at least five writes to the disk of node \(node) took more than a second each. Its clients wait for them.",
            advice: "Check the disk of node \(node), and what else writes to it, for example: iostat -x 1")
    }

    static func nodeStarting(_ node: UInt64) -> Finding {
        Finding(
            NodeFindingCode.nodeStarting, subject: "node \(node)",
            text: "Node \(node) does not serve clients yet, and has not checked anything.",
            advice: "Wait until it has caught up. If it does not, check that the leader can reach its peer address.",
            gracePeriod: .seconds(15))
    }

    static func revertUnchecked(on node: UInt64) -> Finding {
        Finding(
            NodeFindingCode.nodeStarting, subject: "node \(node)",
            text: "Node \(node) has not yet compared the cluster with its backup and its regions, so it is unchecked "
                + "whether the cluster has started from older disks.",
            advice: "Wait, and run 'conclave status' again. The node waits 20 seconds for a backup or a region that "
                + "does not answer.")
    }

    static func checksUnfinished(_ checks: [String], on node: UInt64) -> Finding {
        Finding(
            NodeFindingCode.checkFailed, subject: "checks on node \(node)",
            text: "Node \(node) has not finished these checks in time, so findings may be missing or out of date: "
                + "\(checks.joined(separator: ", ")).",
            advice: "Run 'conclave status' again. If this stays, check the load and the disk of node \(node).")
    }

    static func checkFailed(_ check: String, on node: UInt64, reason: String, gracePeriod: Swift.Duration = .zero)
        -> Finding
    {
        Finding(
            NodeFindingCode.checkFailed, subject: "\(check) on node \(node)",
            text:
                "Node \(node) cannot run its check '\(check)', so findings may be missing or out of date: \(reason.prefix(300)).",
            advice: "Read the log of node \(node), and check its disk. If the cause is not there, restart the node.",
            gracePeriod: gracePeriod)
    }

    /// Uses the subject "this node", since a sealed node knows neither its ID nor the other nodes.
    ///
    /// - Parameter closeReason: A sentence that says why the node does not open by itself, if it is closed.
    package static func localNodeSealed(since: Timestamp, closeReason: String?) -> Finding {
        let reason = closeReason.map { " \($0)" } ?? ""
        return Finding(
            NodeFindingCode.nodeSealed, subject: "this node",
            text: "This node waits for its keys. It serves nobody, and cannot ask the other nodes." + reason,
            advice: "conclave operator open --data-dir DIRECTORY", since: since,
            gracePeriod: ClusterFindings.gracePeriod)
    }
}

extension ServedCertificate {
    /// The longest warning period, in seconds. The cluster renews its own certificates 30 days before expiry, as do
    /// most ACME clients.
    private static let warningSecondsMax: Int64 = 14 * 86_400

    func findings(of node: UInt64, at now: Timestamp) -> [Finding] {
        expiryFindings(of: node, at: now) + [nameFinding(subject: "node \(node)")].compactMap { $0 }
    }

    /// Reports a certificate that lacks the node's advertised name.
    package func nameFinding(subject: String) -> Finding? {
        missingHost.map { host in
            Finding(
                NodeFindingCode.apiCertificateNameMissing, subject: subject,
                text:
                    "The certificate of \(subject) lacks its advertised name \(host), so clients cannot fail over to it.",
                advice: "Put a certificate that also names \(host) into tls-certificate-file and send SIGHUP, "
                    + "or set api-advertise to a name that the certificate has.")
        }
    }

    /// Warns during the last 14 days of validity, or during the last quarter if that is shorter.
    private func expiryFindings(of node: UInt64, at now: Timestamp) -> [Finding] {
        guard let (notBefore, notAfter) = validity else { return [] }
        let seconds = now.millisecondsSince1970 / 1_000
        guard seconds >= notBefore else {
            let startText = UTCTime(millisecondsSince1970: notBefore * 1_000).text
            return [
                Finding(
                    NodeFindingCode.apiCertificateExpiring, severity: .critical, subject: "node \(node)",
                    text: "The certificate that node \(node) shows to clients is not valid before \(startText).",
                    advice: "Check the clocks. If the certificate is your own, replace its files, and send SIGHUP to "
                        + "node \(node): systemctl reload conclave", gracePeriod: .seconds(4))
            ]
        }
        let warningStart = notAfter - min(Self.warningSecondsMax, (notAfter - notBefore) / 4)
        guard seconds >= warningStart else { return [] }
        let isExpired = seconds > notAfter
        let expiryText = UTCTime(millisecondsSince1970: notAfter * 1_000).text
        return [
            Finding(
                NodeFindingCode.apiCertificateExpiring, severity: isExpired ? .critical : .warning,
                subject: "node \(node)",
                text:
                    "The certificate that node \(node) shows to clients \(isExpired ? "expired" : "expires") at \(expiryText).",
                advice:
                    "If the certificate is your own, replace its files. Then send SIGHUP to node \(node): systemctl reload conclave",
                since: Timestamp(millisecondsSince1970: warningStart * 1_000))
        ]
    }
}

internal import Operator

/// Collects the findings of all nodes. Falls back to those in this node's memory if that fails or hangs; they include
/// the cause, as `check-failed` or `disk-hangs`.
struct FindingCollector: Sendable {
    /// Longer than a status report takes when peers do not answer.
    private static let timeout = Duration.seconds(10)

    private let timeoutGuard = TimeoutGuard()

    func report(of node: NodeContext) async -> StatusReport {
        let report = try? await timeoutGuard.run(timeout: Self.timeout) { try await node.statusReport() }
        return report ?? StatusReport(findings: node.findings.activeFindings)
    }
}

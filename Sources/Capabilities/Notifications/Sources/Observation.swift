internal import Operator
internal import State

/// A snapshot of the findings and access requests to announce.
struct Observation: Sendable {
    /// The findings that mean that the cluster has no leader.
    private static let outageCodes: [ClusterFindingCode] = [.noMajority, .noLeader]
    /// The findings that mean that a node's own findings are unknown.
    private static let unavailableNodeCodes = Set(
        [NodeFindingCode.nodeUnreachable, .nodeSealed, .nodeStarting].map(\.rawValue))

    /// The warnings and critical findings, most severe first.
    let findings: [FindingSummary]
    /// Nil if they are not known.
    var requests: [RequestNotice]?
    /// False if another node announces the findings that begin.
    var allowsBeginnings = true
    /// False if the other nodes could not be asked for their findings.
    var isComplete = true
    /// The codes of which some findings are only counted.
    private let truncatedCodes: Set<String>
    /// Subjects such as `node 2`.
    private let unavailableNodes: [String]

    init(_ findings: [Finding]) {
        self.findings = findings.filter { $0.severity != .advice }.map { finding in
            let isOverflow = finding.subject.split(separator: " ").first == FindingSummary.othersSubject[...]
            return FindingSummary(
                code: finding.code, severity: finding.severity,
                subject: finding.subject.shortened(toByteCount: FindingSummary.subjectByteCountMax),
                expires: finding.expires?.secondsText, count: isOverflow ? finding.count : nil)
        }
        truncatedCodes = Set(self.findings.filter { $0.count != nil }.map(\.code))
        unavailableNodes = findings.filter { Self.unavailableNodeCodes.contains($0.code) }.map(\.subject)
    }

    /// Omits the lack of a leader, since a node without one announces that itself.
    init(withLeader report: StatusReport) {
        self.init(report.findings.filter { !Self.outageCodes.map(\.rawValue).contains($0.code) })
        isComplete = report.cluster != nil
    }

    /// Keeps only the critical findings. Warnings wait for the next leader.
    init(withoutLeader report: StatusReport, seenBy node: UInt64) {
        self.init(
            report.findings.filter { $0.severity == .critical }.map { finding in
                guard let code = Self.outageCodes.first(where: { $0.rawValue == finding.code }) else { return finding }
                // The subject names the node, since one that is cut off cannot know whether the others have a leader.
                return Finding(code, subject: "cluster, as node \(node) sees it", text: "", advice: "")
            })
        isComplete = false
    }

    /// Whether the absence of a finding means that it has ended. It may instead be cut from a long list, or be known
    /// only to a node that does not answer.
    func provesEnd(of finding: FindingSummary) -> Bool {
        isComplete && !truncatedCodes.contains(finding.code)
            && !unavailableNodes.contains { finding.subject.hasSuffix($0) }
    }
}

internal import API
internal import CommandLine
internal import Node
internal import Processes
internal import State
internal import Telemetry

/// Returns those of the cluster's findings that the caller may see.
struct GetStatus: AdminQuery {
    static let name = "GetStatus"
    static let cost = CostClass.status
    static let requiresQuorum = false
    /// Codes that every account sees: they explain why its calls are refused, or why its values and rights are old.
    private static let outageCodes: Set = [
        ClusterFindingCode.noMajority.rawValue, ClusterFindingCode.noLeader.rawValue,
        ClusterFindingCode.clocksDisputed.rawValue, NodeFindingCode.diskLow.rawValue,
        ClusterFindingCode.clusterReverted.rawValue,
    ]
    /// Codes for callers who may list the nodes, and so can already see which are down.
    private static let nodeFaultCodes = Set(
        [NodeFindingCode.nodeUnreachable, .nodeCannotConnect, .nodeSealed].map(\.rawValue))
    /// Codes that say that findings may be missing, including those that every account sees.
    private static let uncheckedCodes = Set([NodeFindingCode.nodeStarting, .checkFailed].map(\.rawValue))

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> StatusReport {
        let report = try await node.statusReport(refreshing: true)
        let canSeeNodes = viewer.isAllowed(anyOf: ["conclave:GetClusterStatus", "conclave:DescribeCluster"])
        let candidates = report.findings.filter { finding in
            guard let account = finding.owner.account else {
                return viewer.canSeeCluster || Self.outageCodes.contains(finding.code)
                    || canSeeNodes && Self.nodeFaultCodes.contains(finding.code)
            }
            return viewer.canSee(account)
        }
        var visibleFindings = await Self.filterDescribable(candidates, by: viewer)
        var hasHiddenFindings = visibleFindings.count < candidates.count
        // An overflow finding may count resources that the viewer may not see, and hide ones that the viewer may. If
        // so, the account's findings are listed again in full and filtered.
        let sources = try node.services().state.components(of: (any ResourceFindingSource).self)
        for source in sources {
            guard let call = viewer.call else { break }
            let account = call.account
            func isFromSource(_ finding: Finding) -> Bool {
                finding.owner.account == account && source.codes.contains(finding.code)
            }
            let sourceFindings = candidates.filter(isFromSource)
            guard sourceFindings.contains(where: \.isOverflow) else { continue }
            if visibleFindings.count(where: isFromSource) == sourceFindings.count,
                viewer.canDescribeAll(like: sourceFindings.compactMap(\.owner.arn))
            {
                continue
            }
            let (permittedFindings, totalCount) = try await call.withSlot(of: .scan) {
                let related = sources.filter { !$0.codes.isDisjoint(with: source.codes) }
                let accountFindings = try await runBlocking { try related.flatMap { try $0.findings(of: account) } }
                    .filter {
                        isFromSource($0) && !$0.isOverflow
                    }
                return (await Self.filterDescribable(accountFindings, by: viewer), accountFindings.count)
            }
            visibleFindings = visibleFindings.filter { !isFromSource($0) } + permittedFindings.merged.truncated
            hasHiddenFindings = hasHiddenFindings || permittedFindings.count < totalCount
        }
        if !viewer.canSeeCluster { visibleFindings += Self.uncheckedWarning(for: report.findings) }
        var answer = StatusReport(cluster: viewer.canSeeCluster ? report.cluster : nil, findings: visibleFindings)
        answer.answeringRegion = viewer.failoverRegions?.answering
        answer.failoverRegion = viewer.failoverRegions?.other
        if !viewer.canSeeCluster {
            answer.notice = Viewer.restrictedViewNotice
        } else if hasHiddenFindings {
            answer.notice = "Findings on secrets that you may not describe are left out."
        }
        return answer
    }

    /// Returns at most one finding, which says that something is unchecked, and names no node or cause.
    static func uncheckedWarning(for findings: [Finding]) -> [Finding] {
        guard let cause = findings.first(where: { uncheckedCodes.contains($0.code) }) else { return [] }
        let warning = Finding(
            existingCode: cause.code, severity: cause.severity,
            text: "The cluster has not finished its checks, so findings may be missing or out of date.",
            advice: "Run 'conclave status' again in half a minute. If this stays, tell the cluster's operator.",
            since: cause.since)
        return [warning]
    }

    private static func filterDescribable(_ findings: [Finding], by viewer: Viewer) async -> [Finding] {
        let allowedARNs = await viewer.describableARNs(among: findings.compactMap(\.owner.arn))
        return findings.filter { $0.owner.arn.map(allowedARNs.contains) ?? true }
    }

    func send(_ node: AdminClient) throws -> StatusReport {
        var report = try node.send(FindingsRequest())
        report.fillIn(dataDirectory: node.directory.path)
        return report
    }
}

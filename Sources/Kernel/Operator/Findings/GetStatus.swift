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
    /// Codes that every account sees: they explain why its calls are refused, and DescribeCluster reveals the same
    /// facts.
    private static let outageCodes: Set = ["no-majority", "no-leader", "disk-low", "clocks-disputed"]
    /// Codes for callers who may list the nodes, and so can already see which are down.
    private static let nodeFaultCodes: Set = ["node-unreachable", "node-sealed"]

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> StatusReport {
        let report = try await node.statusReport()
        let seesNodes = viewer.isAllowed(anyOf: ["conclave:GetClusterStatus", "conclave:DescribeCluster"])
        let candidates = report.findings.filter { finding in
            guard let account = finding.owner.account else {
                return viewer.seesCluster || Self.outageCodes.contains(finding.code)
                    || seesNodes && Self.nodeFaultCodes.contains(finding.code)
            }
            return viewer.sees(account)
        }
        var visible = await Self.describable(candidates, by: viewer)
        var hasHidden = visible.count < candidates.count
        // An overflow finding may count resources that the viewer may not see, and hide ones that the viewer may. If
        // so, the account's findings are listed again in full and filtered.
        for source in try node.services().state.components(of: (any ResourceFindingSource).self) {
            guard let call = viewer.call else { break }
            let account = call.account
            func isFromSource(_ finding: Finding) -> Bool {
                finding.owner.account == account && source.codes.contains(finding.code)
            }
            let listed = candidates.filter(isFromSource)
            guard listed.contains(where: \.isRest) else { continue }
            if visible.count(where: isFromSource) == listed.count,
                viewer.mayDescribeAll(like: listed.compactMap(\.owner.arn))
            {
                continue
            }
            let (own, allCount) = try await call.withTurn(of: .scan) {
                let all = try await runBlocking { try source.findings(of: account) }.filter {
                    isFromSource($0) && !$0.isRest
                }
                return (await Self.describable(all, by: viewer), all.count)
            }
            visible = visible.filter { !isFromSource($0) } + own.merged.truncated
            hasHidden = hasHidden || own.count < allCount
        }
        var answer = StatusReport(cluster: viewer.seesCluster ? report.cluster : nil, findings: visible)
        if !viewer.seesCluster {
            answer.notice = Viewer.limitNotice
        } else if hasHidden {
            answer.notice = "Findings on secrets that you may not describe are left out."
        }
        return answer
    }

    private static func describable(_ findings: [Finding], by viewer: Viewer) async -> [Finding] {
        let allowed = await viewer.describable(among: findings.compactMap(\.owner.arn))
        return findings.filter { $0.owner.arn.map(allowed.contains) ?? true }
    }

    func send(_ node: AdminClient) throws -> StatusReport {
        var report: StatusReport
        do {
            report = try JSONText.value(StatusReport.self, from: try node.sendRequest(ClusterRequest.findings))
        } catch let refusal as CommandFailure where refusal.description == AdminHandler.Answer.unknownRequest.error {
            report = StatusReport(ofOlderNode: try node.status().status, at: WallClock.now)
        }
        report.fillIn(dataDirectory: node.directory.path)
        return report
    }
}

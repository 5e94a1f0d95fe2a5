internal import API
internal import CommandLine
internal import Node
internal import Processes
internal import State
internal import Telemetry

/// The findings of the cluster, as far as the caller may see them.
struct GetStatus: Look {
    static let name = "GetStatus"
    static let cost = CostClass.status
    static let needsMajority = false
    /// Every account sees these: they say why its calls are refused, and DescribeCluster shows it the same facts.
    private static let outages: Set = ["no-majority", "no-leader", "disk-low", "clocks-disputed"]
    /// For callers who may list the nodes, and so see which are down.
    private static let nodeFaults: Set = ["node-unreachable", "node-sealed"]

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> StatusReport {
        let report = try await node.statusReport()
        let seesNodes = viewer.isAllowed(anyOf: ["conclave:GetClusterStatus", "conclave:DescribeCluster"])
        let candidates = report.findings.filter { finding in
            guard let account = finding.owner.account else {
                return viewer.seesCluster || Self.outages.contains(finding.code) || seesNodes && Self.nodeFaults.contains(finding.code)
            }
            return viewer.sees(account)
        }
        var visible = await Self.describable(candidates, by: viewer)
        var hasHidden = visible.count < candidates.count
        // A count of the rest may include resources that the viewer may not see, and leave out those that it may.
        for source in try node.services().state.components(of: (any ResourceFindingSource).self) {
            guard let call = viewer.call else { break }
            let account = call.account
            func isOfSource(_ finding: Finding) -> Bool { finding.owner.account == account && source.codes.contains(finding.code) }
            let listed = candidates.filter(isOfSource)
            guard listed.contains(where: \.isRest) else { continue }
            if visible.count(where: isOfSource) == listed.count, viewer.mayDescribeAll(like: listed.compactMap(\.owner.arn)) { continue }
            let (own, allCount) = try await call.withTurn(of: .scan) {
                let all = try await blocking { try source.findings(of: account) }.filter { isOfSource($0) && !$0.isRest }
                return (await Self.describable(all, by: viewer), all.count)
            }
            visible = visible.filter { !isOfSource($0) } + own.merged.bounded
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

    func ask(_ node: AdminClient) throws -> StatusReport {
        var report: StatusReport
        do {
            report = try JSONText.value(StatusReport.self, from: try node.ask(ClusterRequest.findings))
        } catch let refusal as CommandFailure where refusal.description == AdminHandler.Answer.unknownRequest.error {
            report = StatusReport(ofOlderNode: try node.status().status, at: WallClock.now)
        }
        report.fillIn(dataDirectory: node.directory.path)
        return report
    }
}

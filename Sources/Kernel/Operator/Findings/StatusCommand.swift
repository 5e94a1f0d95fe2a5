package import ArgumentParser
internal import CommandLine
internal import Node
internal import State
internal import Telemetry

/// `conclave status`.
package struct StatusCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show what needs attention, worst first, and how to fix it.",
        discussion: """
            Exit status 0: nothing is wrong, though there may be advice. 1: something is wrong. 3: no node answers, or it refuses you.

            Example:
              conclave status --data-dir /var/lib/conclave
            """)

    @OptionGroup var options: LookOptions

    package init() {}

    package func run() async throws {
        let lookout: Lookout
        do {
            lookout = try options.connect()
        } catch let mistake as CommandFailure {
            // Its usual exit status, 1, would say that the cluster has a fault.
            throw ValidationError(mistake.description)
        }
        let report = try await ask(lookout)
        if options.format == .json { FileHandles.print(JSONText.line(report)) } else { FileHandles.print(coloured: report.text) }
        if report.needsAttention { throw ExitCode(1) }
    }

    private func ask(_ lookout: Lookout) async throws -> StatusReport {
        do {
            return try await lookout.ask(GetStatus())
        } catch {
            FileHandles.say("Error: \(error)")
            throw ExitCode(3)
        }
    }
}

/// The findings of the cluster, as far as the caller may see them.
struct GetStatus: Look {
    static let name = "GetStatus"
    static let cost = LookCost.light
    static let needsMajority = false
    /// Every account sees these: they say why its calls are refused, and DescribeCluster shows it the same facts.
    private static let outages: Set = ["no-majority", "no-leader", "disk-low", "clocks-disputed"]

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> StatusReport {
        let report = try await node.statusReport()
        var visible: [Finding] = []
        for finding in report.findings {
            switch finding.owner {
            case .cluster: if viewer.seesCluster || Self.outages.contains(finding.code) { visible.append(finding) }
            case .account(let account): if viewer.sees(account) { visible.append(finding) }
            case .secret(let account, let arn), .resource(let account, let arn):
                if viewer.sees(account), await viewer.mayDescribe(arn) { visible.append(finding) }
            }
        }
        var answer = StatusReport(cluster: viewer.seesCluster ? report.cluster : nil, findings: visible)
        if !viewer.seesCluster {
            answer.notice = Viewer.limitNotice
        } else if visible.count < report.findings.count {
            answer.notice = "Findings on secrets that you may not describe are left out."
        }
        return answer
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

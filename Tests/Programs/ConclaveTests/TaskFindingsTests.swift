import Logging
import Requests
import Testing

@testable import Operator
@testable import State

@Suite("The finding on failing tasks")
struct TaskFindingsTests {
    private static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private let time = Timestamp(millisecondsSince1970: 0)
    private let unreadable = TaskFailures.Failure(task: "sweep", reason: "bad row", isProposalFailure: false)
    private let leaderless = TaskFailures.Failure(task: "anchor", reason: "no leader", isProposalFailure: true)

    private func fault(_ code: String, _ subject: String) -> Finding {
        Finding(
            existingCode: code, severity: .critical, subject: subject, text: "", advice: "", gracePeriod: .seconds(15))
    }

    @Test("tasks share one finding, which names each cause once")
    func grouping() {
        let other = TaskFailures.Failure(task: "rotate", reason: "bad row", isProposalFailure: false)
        let tasks = TaskFindings(node: 1, registry: FindingRegistry(logger: Self.logger))
        #expect(tasks.findings(for: []).isEmpty)
        #expect(
            tasks.findings(for: [leaderless, other, unreadable]).map(\.text)
                == ["Node 1 cannot anchor: no leader. Node 1 cannot rotate, or sweep: bad row."])
    }

    @Test(
        "only a fault that affects this node explains its failures, even during the fault's grace period",
        arguments: [
            ("no-majority", "cluster", true), ("no-leader", "cluster", true), ("disk-low", "node 2", true),
            ("clock-wrong", "node 1", true), ("clock-wrong", "node 2", false), ("upgrade-held", "cluster", false),
            ("node-certificate-expiring", "node 1", false),
        ])
    func knownFault(code: String, subject: String, explainsFailures: Bool) {
        let registry = FindingRegistry(logger: Self.logger)
        registry.update([fault(code, subject)], by: "Nodes", at: time)
        let findings = TaskFindings(node: 1, registry: registry).findings(for: [leaderless, unreadable])
        #expect(findings.isEmpty == explainsFailures)
    }

    @Test("proposals that failed during an outage begin no finding after it")
    func endedOutage() {
        let registry = FindingRegistry(logger: Self.logger)
        let tasks = TaskFindings(node: 1, registry: registry)
        let failures = TaskFailures()
        for _ in 0..<3 { PeriodicTask("anchor", failures, Self.logger).recordFailure(ProposalFailure.unavailable) }
        #expect(tasks.check(failures).count == 1)
        for faults in [[fault("no-majority", "cluster")], []] {
            registry.update(faults, by: "Nodes", at: time)
            #expect(tasks.check(failures).isEmpty)
        }
    }

    @Test("an outage neither ends nor extends a finding that began before it")
    func earlierFinding() {
        let registry = FindingRegistry(logger: Self.logger, gracePeriodMax: .zero)
        let tasks = TaskFindings(node: 1, registry: registry)
        let before = tasks.findings(for: [unreadable])
        registry.update(before, by: "Tasks", at: time)
        registry.update([fault("no-majority", "cluster")], by: "Nodes", at: time)
        #expect(tasks.findings(for: [leaderless, unreadable]) == before)
        #expect(tasks.findings(for: [leaderless]).isEmpty)
    }
}

import CommandLine
import Testing

@testable import Operator
@testable import conclave

struct FindingBlockTests {
    private func finding(
        _ code: String, _ subject: String = "cluster", _ severity: Finding.Severity = .warning, text: String? = nil,
        fix: String
    ) -> Finding {
        Finding(existingCode: code, severity: severity, subject: subject, text: text ?? "About \(code).", advice: fix)
    }

    private func blocks(_ findings: Finding...) -> [String] {
        FindingBlock.blocks(of: findings.merged, catalog: FindingCatalog(Conclave.findingCodes)).map(\.text.plainText)
    }

    @Test func `findings with one fix are one block, led by their cause`() {
        let shown = blocks(
            finding("rotation-paused", fix: "resume"), finding("backup-unscheduled", fix: "resume"),
            finding("cluster-is-copy", fix: "resume"), finding("disk-slow", "node 1", fix: "check"),
            finding("region-paused", "region a", fix: "resume"), finding("region-paused", "region b", fix: "resume"))
        let copy = """
            warning cluster-is-copy: cluster
            warning backup-unscheduled: cluster
            warning region-paused: region a
            warning region-paused: region b
            warning rotation-paused: cluster
                About cluster-is-copy.
                About backup-unscheduled.
                About region-paused.
                About rotation-paused.
                Fix: resume

            """
        #expect(shown == [copy, "warning disk-slow: node 1\n    About disk-slow.\n    Fix: check\n"])
    }

    @Test func `what one standby lacks is one block, with each fix`() {
        let shown = blocks(
            finding("standby-no-runner", "region a", fix: "run"),
            finding("standby-no-backups", "region a", fix: "save"),
            finding("standby-no-backups", "region b", fix: "save"))
        let first = """
            warning standby-no-backups: region a
            warning standby-no-runner: region a
                About standby-no-backups.
                Fix: save
                About standby-no-runner.
                Fix: run

            """
        #expect(shown.count == 2 && shown[0] == first)
    }

    @Test func `the most severe finding leads its block`() {
        let shown = blocks(finding("clock-jumped", fix: "x"), finding("disk-low", "node 1", .critical, fix: "x"))
        #expect(shown.count == 1 && shown[0].hasPrefix("critical disk-low: node 1\nwarning clock-jumped"))
    }

    @Test func `texts that depend on their heading stay apart`() {
        let (one, other) = (finding("task-failing", "node 1", fix: "x"), finding("disk-slow", "node 1", fix: "y"))
        #expect(blocks(one, finding("task-failing", "node 2", text: "Another cause.", fix: "x")).count == 2)
        #expect(blocks(one.overflow(2), other.overflow(2)).count == 2)
    }
}

import FoundationEssentials
import Logging
import Synchronization
import Testing

@testable import CommandLine
@testable import Operator
@testable import State

@Suite("Findings")
struct FindingTests {
    private let start = ContinuousClock.now

    private func time(_ seconds: Int64) -> Timestamp {
        Timestamp(millisecondsSince1970: 1_800_000_000_123 + seconds * 1_000)
    }

    private func finding(
        _ subject: String, _ severity: Finding.Severity = .warning, account: UInt64? = nil, since: Int64? = nil,
        gracePeriod: Int = 0,
        isConfidential: Bool = false
    ) -> Finding {
        Finding(
            existingCode: "some-fault", severity: severity, subject: subject,
            owner: account.flatMap(AccountID.init(rawValue:)).map { .secret($0, arn: subject) } ?? .cluster,
            text: "Text.", advice: "conclave fix --data-dir DIRECTORY", since: since.map(time),
            gracePeriod: .seconds(gracePeriod),
            isConfidential: isConfidential)
    }

    private func note(_ found: [Finding], in tracker: inout FindingTracker, at seconds: Int64) -> [FindingTracker.Change
        .Kind]
    {
        tracker.update(found, at: start + .seconds(seconds), time: time(seconds)).map(\.kind)
    }

    @Test("a finding appears after an uninterrupted grace period, dated from that period's start")
    func grace() {
        var tracker = FindingTracker()
        let found = [finding("a", gracePeriod: 10)]
        #expect(
            note(found, in: &tracker, at: 0) + note([], in: &tracker, at: 8) + note(found, in: &tracker, at: 12) == [])
        #expect(note(found, in: &tracker, at: 22) == [.begins])
        #expect(note(found, in: &tracker, at: 24) == [])
        #expect(tracker.activeFindings.map(\.since) == [time(12)])
        #expect(note([], in: &tracker, at: 26) == [.ends])
    }

    @Test("a limit shortens long grace periods and leaves short ones")
    func shortenedGrace() {
        var tracker = FindingTracker(gracePeriodMax: .seconds(3))
        let found = [finding("long", gracePeriod: 10), finding("short", gracePeriod: 1)]
        #expect((0...3).map { note(found, in: &tracker, at: $0) } == [[], [.begins], [], [.begins]])
    }

    @Test("confidential findings are logged as one count")
    func confidential() {
        var tracker = FindingTracker()
        let found = (0..<30).map { finding("\($0)", account: 1, isConfidential: true) }
        #expect(tracker.update(found, at: start, time: time(0)).map(\.finding.count) == [30])
        #expect(note(Array(found.dropFirst()), in: &tracker, at: 2) == [.countChanges])
        #expect(note([], in: &tracker, at: 4) == [.ends])
    }

    @Test("merged reports keep the worst severity and the earliest start")
    func merging() {
        let merged = [finding("a", .advice, since: 9), finding("b", since: 1), finding("b", .critical, since: 5)].merged
        #expect(merged == [finding("b", .critical, since: 1), finding("a", .advice, since: 9)])
    }

    @Test("one account's findings do not displace another's")
    func limitPerAccount() {
        let many = (0..<1_000).map { finding("\($0)", account: 1) }
        let bounded = (many + [many[0].overflow(500), finding("x", account: 2)]).truncated
        #expect(bounded.count == Finding.listedMax + 2)
        #expect(bounded.filter(\.isOverflow).map(\.count) == [1_500 - Finding.listedMax])
        #expect(bounded.last == finding("x", account: 2))
    }

    @Test("the list is capped across many accounts and keeps the total count")
    func limitPerCode() {
        let bounded = (0..<30_000).map { finding("\($0)", account: UInt64(1 + $0 % 1_000)) }.truncated
        #expect(bounded.count == Finding.listedTotalMax + 1_000)
        #expect(Set(bounded.map(\.owner.account)).count == 1_000)
        #expect(bounded.map(\.count).reduce(0, +) == 30_000)
    }

    @Test("owner, time and count round-trip through JSON")
    func json() throws {
        let findings = [
            finding("a", since: 1), finding("b", account: 7, since: 2), finding("c", account: 7, since: 3).overflow(4),
        ]
        #expect(try JSONDecoder().decode([Finding].self, from: JSONEncoder().encode(findings)) == findings)
    }

    @Test("advice is short only for the package's directory")
    func packagedAdvice() {
        let advice =
            "Run: conclave a /mnt/conclave --data-dir DIRECTORY && conclave b --data-dir '/d' or 'conclave c --data-dir ITS_DIRECTORY'"
        #expect(
            DataDirectory.fillingIn(advice, path: "/d", isPackaged: true)
                == "Run: sudo conclave a /mnt/conclave && sudo conclave b or 'conclave c --data-dir ITS_DIRECTORY'")
        #expect(
            DataDirectory.fillingIn(advice, path: "/d", isPackaged: false)
                == advice.replacing(" DIRECTORY", with: " '/d'"))
    }

    @Test("a subject cannot forge a line, and the advice can be pasted")
    func text() {
        var report = StatusReport(findings: [finding("a\nb", since: 0)])
        report.fillIn(dataDirectory: "/my data")
        let lines = report.text(catalog: FindingCatalog([])).plainText.split(separator: "\n")
        #expect(lines.count == 4)
        #expect(lines[1].hasSuffix("b, since 2027-01-15T08:00:00Z"))
        #expect(lines[3] == "    Fix: conclave fix --data-dir '/my data'")
    }

    @Test(
        "a failing or hanging check is reported, keeps its findings, and blocks no other check", .timeLimit(.minutes(5))
    )
    func failingChecks() async throws {
        let registry = FindingRegistry(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let isBroken = Mutex(false)
        let checks = [
            FindingMonitor.Check(name: "Failing") {
                if isBroken.withLock({ $0 }) { throw CommandFailure("a row is damaged") }
                return [finding("kept")]
            },
            FindingMonitor.Check(name: "Hanging") {
                while isBroken.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(5)) }
                return []
            },
            FindingMonitor.Check(name: "Working") { isBroken.withLock { $0 } ? [finding("new")] : [] },
        ]
        let node = FindingMonitor.NodeProbe(id: 1, now: { time(0) }, isServing: { true }, isDiskHanging: { false })
        let monitor = FindingMonitor(node, checks: checks, registry: registry, checkTimeout: .milliseconds(50))
        for (breaks, subjects) in [
            (false, ["kept"]), (true, ["Failing on node 1", "Hanging on node 1", "kept", "new"]), (false, ["kept"]),
        ] {
            isBroken.withLock { $0 = breaks }
            while !registry.isComplete || registry.activeFindings.map(\.subject).sorted() != subjects {
                monitor.triggerRound()
                try await Task.sleep(for: .milliseconds(10))
            }
        }
        await monitor.close()
        #expect(registry.activeFindings.map(\.code) == ["some-fault"])
    }

    private func startMonitor(
        _ checks: [FindingMonitor.Check], isRevertUnchecked: Bool = false
    ) -> (FindingMonitor, FindingRegistry) {
        let registry = FindingRegistry(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let node = FindingMonitor.NodeProbe(id: 1, now: { time(0) }, isServing: { true }, isDiskHanging: { false })
        let monitor = FindingMonitor(
            node, checks: checks, registry: registry, checkTimeout: .seconds(600),
            isRevertUnchecked: { isRevertUnchecked })
        return (monitor, registry)
    }

    @Test("a refresh does not count a run that began before it", .timeLimit(.minutes(5)))
    func refreshNeedsNewRun() async throws {
        let runCount = Mutex(0)
        let check = FindingMonitor.Check(name: "Slow") {
            let number = runCount.withLock { count in
                count += 1
                return count
            }
            if number == 1 { try await Task.sleep(for: .milliseconds(200)) }
            return number == 1 ? [] : [finding("new")]
        }
        let (monitor, registry) = startMonitor([check])
        monitor.triggerRound()
        while runCount.withLock({ $0 }) == 0 { try await Task.sleep(for: .milliseconds(1)) }
        let findings = await registry.refreshedFindings(timeout: .seconds(200))
        #expect(findings.map(\.subject) == ["new"])
        await monitor.close()
    }

    @Test("concurrent refreshes share runs, which are at least 100 ms apart", .timeLimit(.minutes(5)))
    func refreshesAreCoalesced() async {
        let runCount = Mutex(0)
        let check = FindingMonitor.Check(name: "Counted") {
            runCount.withLock { $0 += 1 }
            return []
        }
        let began = ContinuousClock.now
        let (monitor, registry) = startMonitor([check])
        await withTaskGroup(of: Void.self) { group in
            for _ in 0..<100 {
                group.addTask { _ = await registry.refreshedFindings(timeout: .seconds(200)) }
            }
        }
        await monitor.close()
        let elapsed = ContinuousClock.now - began
        let runCountMax = 1 + Int(elapsed / .milliseconds(100)) + Int(elapsed / .seconds(2))
        let count = runCount.withLock { $0 }
        #expect(count >= 1 && count <= runCountMax)
    }

    @Test("a refresh names a check that hangs, and an open search for a revert", .timeLimit(.minutes(5)))
    func refreshNamesWhatIsUnchecked() async {
        let isHanging = Mutex(true)
        let check = FindingMonitor.Check(name: "Hanging") {
            while isHanging.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(5)) }
            return []
        }
        let (monitor, registry) = startMonitor([check], isRevertUnchecked: true)
        let findings = await registry.refreshedFindings(timeout: .milliseconds(20))
        #expect(findings.map(\.code) == ["node-starting", "check-failed"])
        #expect(findings.last?.text.hasSuffix(": Hanging.") == true)
        #expect(StatusReport(findings: findings).needsAttention)
        #expect(registry.activeFindings.isEmpty)
        isHanging.withLock { $0 = false }
        await monitor.close()
    }

    @Test("a restricted viewer learns that something is unchecked, but not where or why")
    func restrictedViewerLearnsOfUncheckedFindings() {
        #expect(GetStatus.uncheckedWarning(for: [finding("other")]).isEmpty)
        for cause in [Finding.revertUnchecked(on: 7), .checkFailed("Backups", on: 7, reason: "7 rows are damaged")] {
            let shown = GetStatus.uncheckedWarning(for: [cause, .checksUnfinished(["State"], on: 7)])
            #expect(shown.map(\.code) == [cause.code] && StatusReport(findings: shown).needsAttention)
            #expect(!shown.contains { ($0.subject + $0.text + $0.advice).contains("7") })
        }
    }

    @Test("a refresh reports a failed check without its grace period", .timeLimit(.minutes(5)))
    func refreshReportsFailureAtOnce() async {
        let isBroken = Mutex(false)
        let check = FindingMonitor.Check(name: "Failing") {
            if isBroken.withLock({ $0 }) { throw CommandFailure("a row is damaged") }
            return []
        }
        let (monitor, registry) = startMonitor([check])
        let before = await registry.refreshedFindings(timeout: .seconds(200))
        isBroken.withLock { $0 = true }
        let after = await registry.refreshedFindings(timeout: .seconds(200))
        #expect(before.isEmpty)
        #expect(after.map(\.subject) == ["Failing on node 1"])
        #expect(registry.activeFindings.isEmpty)
        await monitor.close()
    }

    @Test("only entries committed at least ten seconds ago are due on every node")
    func lag() {
        let history = CommitHistory()
        let due = (0...7).map {
            history.expectedIndex(recording: UInt64(100_000 * ($0 + 1)), at: start + .seconds(2 * $0))
        }
        #expect(due == [0, 0, 0, 0, 0, 100_000, 200_000, 300_000])
    }
}

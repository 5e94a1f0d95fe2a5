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

    private func time(_ seconds: Int64) -> Timestamp { Timestamp(millisecondsSince1970: 1_800_000_000_123 + seconds * 1_000) }

    private func finding(
        _ subject: String, _ severity: Finding.Severity = .warning, account: UInt64? = nil, since: Int64? = nil, grace: Int = 0,
        isConfidential: Bool = false
    ) -> Finding {
        Finding(
            "some-fault", severity, subject: subject, owner: account.flatMap(AccountID.init(rawValue:)).map { .secret($0, arn: subject) } ?? .cluster,
            text: "Text.", advice: "conclave fix --data-dir DIRECTORY", since: since.map(time), grace: .seconds(grace),
            isConfidential: isConfidential)
    }

    private func note(_ found: [Finding], in ledger: inout FindingLedger, at seconds: Int64) -> [FindingLedger.Change.Kind] {
        ledger.note(found, at: start + .seconds(seconds), time: time(seconds)).map(\.kind)
    }

    @Test("a finding shows after its grace period, which begins anew after a gap, and is dated from its first sighting")
    func grace() {
        var ledger = FindingLedger()
        let found = [finding("a", grace: 10)]
        #expect(note(found, in: &ledger, at: 0) + note([], in: &ledger, at: 8) + note(found, in: &ledger, at: 12) == [])
        #expect(note(found, in: &ledger, at: 22) == [.begins])
        #expect(note(found, in: &ledger, at: 24) == [])
        #expect(ledger.shown.map(\.since) == [time(12)])
        #expect(note([], in: &ledger, at: 26) == [.ends])
    }

    @Test("a limit shortens long grace periods and leaves short ones")
    func shortenedGrace() {
        var ledger = FindingLedger(graceMax: .seconds(3))
        let found = [finding("long", grace: 10), finding("short", grace: 1)]
        #expect((0...3).map { note(found, in: &ledger, at: $0) } == [[], [.begins], [], [.begins]])
    }

    @Test("confidential findings are logged as one count")
    func confidential() {
        var ledger = FindingLedger()
        let found = (0..<30).map { finding("\($0)", account: 1, isConfidential: true) }
        #expect(ledger.note(found, at: start, time: time(0)).map(\.finding.count) == [30])
        #expect(note(Array(found.dropFirst()), in: &ledger, at: 2) == [.countChanges])
        #expect(note([], in: &ledger, at: 4) == [.ends])
    }

    @Test("of several reports the worst counts, with the earliest beginning")
    func merging() {
        let merged = [finding("a", .advice, since: 9), finding("b", since: 1), finding("b", .critical, since: 5)].merged
        #expect(merged == [finding("b", .critical, since: 1), finding("a", .advice, since: 9)])
    }

    @Test("one account's findings do not push out another's")
    func boundsOfAnAccount() {
        let many = (0..<1_000).map { finding("\($0)", account: 1) }
        let bounded = (many + [many[0].andMore(500), finding("x", account: 2)]).bounded
        #expect(bounded.count == Finding.listedMax + 2)
        #expect(bounded.filter(\.isRest).map(\.count) == [1_500 - Finding.listedMax])
        #expect(bounded.last == finding("x", account: 2))
    }

    @Test("the list stays short with many accounts, and loses no count")
    func boundsOfACode() {
        let bounded = (0..<30_000).map { finding("\($0)", account: UInt64(1 + $0 % 1_000)) }.bounded
        #expect(bounded.count == Finding.listedInAllMax + 1_000)
        #expect(Set(bounded.map(\.owner.account)).count == 1_000)
        #expect(bounded.map(\.count).reduce(0, +) == 30_000)
    }

    @Test("the JSON keeps owner, time and count")
    func json() throws {
        let findings = [finding("a", since: 1), finding("b", account: 7, since: 2), finding("c", account: 7, since: 3).andMore(4)]
        #expect(try JSONDecoder().decode([Finding].self, from: JSONEncoder().encode(findings)) == findings)
    }

    @Test("a subject cannot forge a line, and the advice can be pasted")
    func text() {
        var report = StatusReport(findings: [finding("a\nb", since: 0)])
        report.fillIn(dataDirectory: "/my data")
        let lines = report.text.plain.split(separator: "\n")
        #expect(lines.count == 4)
        #expect(lines[1].hasSuffix("b, since 2027-01-15T08:00:00Z"))
        #expect(lines[3] == "    Fix: conclave fix --data-dir '/my data'")
    }

    @Test("a check that fails or hangs is a finding, keeps what it has found, and holds up no other", .timeLimit(.minutes(5)))
    func failingChecks() async throws {
        let board = FindingBoard(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let isBroken = Mutex(false)
        let checks = [
            FindingWatch.Check(name: "Failing") {
                if isBroken.withLock({ $0 }) { throw CommandFailure(description: "a row is damaged") }
                return [finding("kept")]
            },
            FindingWatch.Check(name: "Hanging") {
                while isBroken.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(5)) }
                return []
            },
            FindingWatch.Check(name: "Working") { isBroken.withLock { $0 } ? [finding("new")] : [] },
        ]
        let node = FindingWatch.Watched(id: 1, now: { time(0) }, isServing: { true }, isDiskHanging: { false })
        let watch = FindingWatch(node, checks: checks, board: board, patience: .milliseconds(50))
        for (breaks, subjects) in [(false, ["kept"]), (true, ["Failing on node 1", "Hanging on node 1", "kept", "new"]), (false, ["kept"])] {
            isBroken.withLock { $0 = breaks }
            while !board.isComplete || board.shown.map(\.subject).sorted() != subjects {
                watch.hurry()
                try await Task.sleep(for: .milliseconds(10))
            }
        }
        await watch.close()
        #expect(board.shown.map(\.code) == ["some-fault"])
    }

    @Test("only what was committed ten seconds ago is due")
    func lag() {
        let history = CommitHistory()
        let due = (0...7).map { history.dueIndex(noting: UInt64(100_000 * ($0 + 1)), at: start + .seconds(2 * $0)) }
        #expect(due == [0, 0, 0, 0, 0, 100_000, 200_000, 300_000])
    }
}

import ByteCodec
import SeededRandom
import Testing

@testable import Crypto

@testable import Rotation

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// Covers cases that need long delays, lost runners or wrong clocks. `test_rotation.py` covers what a client can
/// trigger.
struct RotationTests {
    private static let function = "arn:aws:lambda:eu-north-1:123456789012:function:f"
    private let fixture: StoreFixture

    /// Creates the secret `s`, rotated daily starting tomorrow.
    init() throws {
        fixture = try StoreFixture()
        _ = try fixture.create("s", token: "first")
        try apply(.rotate(function: Self.function, RotationRules(days: 1), .later(copy: nil)))
    }

    private func apply(_ command: RotationCommand) throws { try fixture.apply(.rotation(.of("s"), command)) }
    private func report() throws -> RotationReport {
        try fixture.store.rotations.report(of: try #require(try fixture.record("s")))
    }
    private func kinds() throws -> [RotationEvent.Kind] { try report().rotation.events.map(\.kind) }
    private func due() throws -> [Command] {
        try fixture.store.rotations.dueCommands(by: fixture.now, limit: 10).map(\.command)
    }

    /// Sets the clock to `time` and applies the due commands, as the leader would.
    private func applyDue(at time: Timestamp) throws {
        fixture.now = time
        for command in try due() { try fixture.apply(command) }
    }

    private func claim(nonce: UInt64 = 7) throws {
        guard let key = try report().rotation.invocation else { return }
        try fixture.apply(
            .function(
                .claimInvocation(
                    key, InvocationClaim(nonce: nonce, receiptID: "", runnerName: "r"),
                    until: fixture.now.adding(milliseconds: 60_000))))
    }

    private func complete(isError: Bool = false) throws {
        guard let key = try report().rotation.invocation else { return }
        try fixture.apply(
            .function(.completeInvocation(key, nonce: 7, secret: nil, InvocationResult(isError: isError, text: ""))))
    }

    /// Performs the next step as a correct rotation function would.
    private func step() throws {
        guard let run = try report().rotation.run else { return }
        let current = try report().rotation.currentVersion?.rawValue
        try claim()
        if run.step == .createSecret { _ = try fixture.put("s", run.token.rawValue, stages: ["AWSPENDING"]) }
        if run.step == .finishSecret { _ = try fixture.move("s", "AWSCURRENT", from: current, to: run.token.rawValue) }
        try complete()
    }

    @Test func `missed windows cause one rotation, however many leaders start it`() throws {
        #expect(try due().isEmpty)
        fixture.now = fixture.now.adding(days: 10)
        #expect(try fixture.store.rotations.problemCounts(at: fixture.now).overdueCount == 1)
        let claims = try due() + due() + due()
        for command in claims.prefix(2) { try fixture.apply(command) }
        for _ in 0..<4 { try step() }
        try fixture.apply(claims[2])
        #expect(try kinds() == [.started, .stepDone, .stepDone, .stepDone, .succeeded])
        #expect(try report().rotation.window?.lowerBound == StoreFixture.start.adding(days: 11))
    }

    @Test func `a clock that moves back does not repeat a window`() throws {
        try applyDue(at: StoreFixture.start.adding(days: 2))
        fixture.now = StoreFixture.start
        for _ in 0..<4 { try step() }
        #expect(try report().rotation.window?.lowerBound == StoreFixture.start.adding(days: 3))
    }

    @Test func `a manual write restarts the rotation interval`() throws {
        fixture.now = fixture.now.adding(days: 1)
        _ = try fixture.put("s", "by hand")
        #expect(try report().rotation.window?.lowerBound == StoreFixture.start.adding(days: 2))
    }

    @Test func `secrets are spread over the first half of their window`() throws {
        let rotation = try report().rotation
        let hours = (UInt64(1)...120).compactMap { rotation.dueAt(secret: $0) }.map {
            $0.millisecondsSince1970 / 3_600_000 % 24
        }
        let counts = Dictionary(grouping: hours) { $0 }.mapValues(\.count)
        #expect(counts.keys.sorted() == Array(0..<12) && counts.values.allSatisfy((8...12).contains))
    }

    @Test func `retries back off exponentially, keep their token, and never stop`() throws {
        try applyDue(at: fixture.now.adding(days: 2))
        var delays: [Int64] = []
        for _ in 0..<13 {
            try claim()
            try complete(isError: true)
            let next = try #require(try report().rotation.dueAt(secret: 1))
            delays.append((next.millisecondsSince1970 - fixture.now.millisecondsSince1970) / 1_000)
            try applyDue(at: next)
        }
        #expect(delays == [2, 4, 8, 16, 32, 64, 128, 256, 512, 1_024, 2_048, 3_600, 3_600])
        #expect(try Set(report().rotation.events.map(\.token)).count == 1)
        #expect(try fixture.store.rotations.problemCounts(at: fixture.now).failingCount == 1)
    }

    @Test func `a lost runner fails the attempt, and its late result is ignored`() throws {
        try applyDue(at: fixture.now.adding(days: 2))
        try step()
        try claim()
        for _ in 0..<2 { try applyDue(at: fixture.now.adding(milliseconds: 60_000)) }
        try claim(nonce: 8)
        try complete()
        #expect(try kinds() == [.started, .stepDone, .stepFailed])
        #expect(try report().rotation.run?.step == .createSecret)
    }

    @Test func `a new rotation waits for the running step of an abandoned one`() throws {
        try applyDue(at: fixture.now.adding(days: 2))
        try claim()
        try apply(.abandon)
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("new"))))
        #expect(try report().rotation.run?.phase == .ready)
        try complete()
        #expect(
            try report().invocation?.purpose
                == .rotationStep(.createSecret, of: .of("s"), VersionID("new"), isTest: false))
    }

    @Test func `a secret at its version limit keeps its value, and rotates once there is room`() throws {
        for number in 1..<100 { _ = try fixture.put("s", "v\(number)") }
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("new"))))
        for _ in 0..<4 { try step() }
        #expect(try kinds().last == .stepFailed && fixture.labels("s")["v99"] == ["AWSCURRENT"])
        try applyDue(at: fixture.now.adding(days: 1))
        for _ in 0..<4 { try step() }
        #expect(try fixture.labels("s")["new"] == ["AWSCURRENT", "AWSPENDING"])
    }

    @Test func `a rolled-back value is not reused`() throws {
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("leaked"))))
        for _ in 0..<4 { try step() }
        _ = try fixture.move("s", "AWSCURRENT", from: "leaked", to: "first")
        try applyDue(at: fixture.now.adding(days: 2))
        #expect(try report().rotation.run?.hasValue == false && fixture.labels("s")["leaked"] == ["AWSPREVIOUS"])
    }

    @Test func `a rotation that stalls or is abandoned after setSecret counts as failing`() throws {
        func failing(inDays days: Int) throws -> Int {
            try fixture.store.rotations.problemCounts(at: fixture.now.adding(days: days)).failingCount
        }
        try applyDue(at: fixture.now.adding(days: 2))
        for _ in 0..<2 { try step() }
        #expect(try [0, 1].map(failing) == [0, 1])
        _ = try fixture.put("s", "by hand")
        #expect(try failing(inDays: 0) == 1)
    }

    @Test func `code is deleted once no function uses it`() throws {
        let kept = CodeID(partCount: 1, at: fixture.now)
        let left = CodeID(partCount: 2, at: fixture.now)
        func put(_ id: CodeID) -> Command {
            .function(
                .putFunction(
                    name: "f", expectedRevision: nil, StoredFunction(revision: VersionID("1"), code: id, content: [])))
        }
        for id in [kept, left] { try fixture.apply(.function(.putCode(id, part: 0, [1]))) }
        #expect(try fixture.apply(put(left)).failure == .rotation(.codeIncomplete))
        fixture.now = kept.deadline
        for command in try [put(kept)] + due() { try fixture.apply(command) }
        #expect(try fixture.rowCount("code") == 1 && fixture.store.functions.code(kept, part: 0) == [1])
        try fixture.apply(.function(.putFunction(name: "f", expectedRevision: VersionID("1"), nil)))
        #expect(try fixture.rowCount("code") == 0)
    }

    @Test(arguments: UInt64(1)...5)
    func `random operations keep at most one invocation, lose no run, and leak no rows`(seed: UInt64) throws {
        var random = SplitMix(seed: seed)
        for number in 0..<150 {
            switch Int.random(in: 0..<16, using: &random) {
            case 0, 1: try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t\(number)"))))
            case 2: try apply(.test(function: Self.function, copy: .of("c\(number)", "v", in: "s")))
            case 3: try apply([.cancel, .retry, .abandon][number % 3])
            case 4: _ = try fixture.put("s", "p\(number)", stages: random.chance(50) ? nil : ["AWSPENDING"])
            case 5:
                try fixture.apply(
                    random.chance(20) ? .deleteSecret(.of("s"), .afterWindow(days: 7)) : .restoreSecret(.of("s")))
            case 6: try claim()
            case 7: try complete(isError: true)
            case 8, 9: try applyDue(at: fixture.now.adding(days: 1))
            default: try step()
            }
            let report = try report()
            let labels = report.record.visibleVersions.flatMap(\.labels)
            #expect(labels.contains(.current) && Set(labels).count == labels.count)
            #expect(try fixture.rowCount("invocations") == (report.rotation.invocation == nil ? 0 : 1))
            #expect(report.rotation.run?.isAttemptInProgress != true || report.invocation != nil)
        }
        try fixture.apply(.deleteSecret(.of("s"), .immediately))
        try applyDue(at: fixture.now.adding(days: 1))
        #expect(
            try ["rotations", "invocations", "alarms", "values", "versions"].map(fixture.rowCount) == [0, 0, 0, 0, 0])
    }

    @Test func `a restored state starts no rotation until it is resumed`() throws {
        fixture.now = fixture.now.adding(days: 10)
        try fixture.store.separateFromOriginal()
        #expect(try due().isEmpty)
        #expect(try report().isClusterPaused)
        try fixture.apply(.function(.resumeAllRotations))
        try applyDue(at: fixture.now)
        #expect(try kinds() == [.started])

        var bytes: [UInt8] = []
        FunctionCommand.resumeAllRotations.write(to: &bytes)
        #expect(bytes.dropFirst() == [9])
    }

    @Test func `a check is encoded after its rotation`() throws {
        let check = RotationCommand.beginCheck(function: "f", version: VersionID("first"))
        var command: [UInt8] = []
        var expected: [UInt8] = [7]
        command.write(check)
        expected.write("f")
        expected.write(VersionID("first"))
        #expect(command == expected)

        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        try apply(.cancel)
        try apply(.beginCheck(function: Self.function, version: VersionID("first")))
        var rotation = try report().rotation
        let key = try #require(rotation.check?.invocation)
        var with: [UInt8] = []
        var without: [UInt8] = []
        with.write(rotation)
        rotation.check = nil
        without.write(rotation)
        without.write(Self.function)
        without.write(VersionID("t"))
        without.write(VersionID("first"))
        without.write(true)
        without.write(key)
        #expect(with[0] == 2 && without[0] == 1 && with.dropFirst() == without.dropFirst())
    }

    @Test func `a login status is encoded after its rotation`() throws {
        var command: [UInt8] = []
        command.write(RotationCommand.checkLogin)
        #expect(command == [8])

        var rotation = try report().rotation
        var expected: [UInt8] = []
        expected.write(rotation)
        expected[0] = 3
        expected += [0, 1]
        expected.write(SecretReference.of("s"))
        expected.write(StoreFixture.start)
        expected += [1, 0, 0]
        rotation.login = LoginStatus(
            secret: .of("s"), since: StoreFixture.start, verdict: .refused, isCheckPending: false)
        var row: [UInt8] = []
        row.write(rotation)
        #expect(row == expected)
        #expect(try SecretRotation(decoding: row.span.bytes) == rotation)
    }

    @Test func `commands and rows have a stable encoding`() throws {
        let key = InvocationKey(account: StoreFixture.account, function: "f", number: 3)
        let code = CodeID(deadline: StoreFixture.start, nonce: 1, partCount: 2)
        let token = VersionID("t")
        let copy = NewVersion.of("c", "v", in: "s")
        let rotations: [RotationCommand] = [
            .rotate(function: "f", RotationRules(days: 1, expression: "e", duration: "d"), .now(token: token)),
            .rotate(function: "f", nil, .later(copy: copy)), .test(function: "f", copy: copy), .cancel, .retry,
            .abandon, .startIfDue(token: token),
        ]
        let functions: [FunctionCommand] = [
            .putCode(code, part: 1, [9]), .dropUpload(code),
            .putFunction(name: "f", expectedRevision: token, StoredFunction(revision: token, code: code, content: [8])),
            .invoke(function: "f", number: 3, payload: "{}", isSynchronous: true), .expireInvocation(key),
            .removeInvocation(key),
            .claimInvocation(
                key, InvocationClaim(nonce: 4, receiptID: "a", runnerName: "b"), until: StoreFixture.start),
            .completeInvocation(
                key, nonce: 4, secret: SecretName("s"), InvocationResult(isError: true, text: "t", log: "l")),
        ]
        var all: [UInt8] = []
        for command in rotations.map({ Command.rotation(.of("s"), $0) }) + functions.map(Command.function) {
            let bytes = Mutation.fixed(command).encode()
            let decoded = try Mutation(decoding: bytes.span.bytes)
            #expect(decoded.command == command)
            all += bytes
        }
        try apply(.rotate(function: Self.function, nil, .now(token: token)))
        try claim()
        all.write(try report().rotation)
        all.write(try #require(try report().invocation) as Invocation)
        let hash = SHA256.hash(all.span.bytes).hex.prefix(16)
        #expect(hash == "59212089404c8e97")
    }
}

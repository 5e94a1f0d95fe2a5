import ByteCodec
import RotationClient
import Testing

@testable import Operator
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

struct DailyLoginCheckTests: LoginScenario {
    private static let hour: Int64 = 3_600_000
    private static let outage = "Network failed: AWSCURRENT at db:5432: no route"
    let fixture: StoreFixture
    private let checks: DailyLoginChecks

    /// Begins with a rotation that has never been checked, as after an upgrade.
    init() throws {
        fixture = try StoreFixture()
        checks = RotationFindings(store: fixture.store).dailyChecks
        try setUp(everyDays: 365)
    }

    /// Proposes what the leader would now.
    @discardableResult
    private func startDueChecks() throws -> Int {
        let due = try checks.dueCommands(by: fixture.now)
        for entry in due { try fixture.apply(entry.command) }
        return due.count
    }

    /// Lets the hours pass, with a runner that gives every check the same answer. Returns the number of checks.
    @discardableResult
    private func run(hours: Int, error: String? = nil, hasRunner: Bool = true) throws -> Int {
        var count = 0
        for _ in 0..<hours {
            fixture.now = fixture.now.adding(milliseconds: Self.hour)
            count += try startDueChecks()
            if hasRunner, try report().invocation != nil { try answer(error: error) }
        }
        return count
    }

    @Test func `a working login is checked at once and then daily, and nothing else changes`() throws {
        let record = try fixture.record("s")
        #expect(try codes().isEmpty && run(hours: 1) == 1)
        #expect(try (9...10).contains(run(hours: 240)))
        let rotation = try report().rotation
        let passedAt = try #require(rotation.evidence?.passedAt)
        #expect(passedAt > fixture.now.adding(milliseconds: -25 * Self.hour))
        #expect(try rotation.events.isEmpty && codes().isEmpty && fixture.record("s") == record)
        #expect(try SecretRotation(decoding: rotation.encoded.span.bytes) == rotation)
    }

    @Test func `two days without a pass raise a finding, and an outage leaves two events`() throws {
        try run(hours: 1)
        try run(hours: 47, error: Self.outage)
        #expect(try codes().isEmpty)
        try run(hours: 2, error: Self.outage)
        #expect(try codes() == ["rotation-login-unchecked"] && findings()[0].text.contains("no route"))
        try run(hours: 6)
        #expect(try codes().isEmpty && report().rotation.events.map(\.kind) == [.testFailed, .testSucceeded])
    }

    @Test(arguments: [false, true]) func `a check that no runner fetches is reported`(followsWrite: Bool) throws {
        if followsWrite { try write("second") }
        #expect(try run(hours: 48, hasRunner: false) == 1 && codes().isEmpty)
        try run(hours: 2, hasRunner: false)
        #expect(try codes() == ["rotation-login-unchecked"] && findings()[0].text.contains("No runner"))
        try answer()
        #expect(try codes().isEmpty && report().invocation == nil)
    }

    @Test func `a cluster that was stopped gets time for its check`() throws {
        try run(hours: 1)
        fixture.now = fixture.now.adding(days: 30)
        #expect(try codes().isEmpty && startDueChecks() == 1 && codes().isEmpty)
    }

    @Test func `a clock that was ahead does not postpone the check`() throws {
        fixture.now = fixture.now.adding(days: 100)
        try run(hours: 1)
        fixture.now = fixture.now.adding(days: -100)
        #expect(try run(hours: 1) == 1)
    }

    @Test func `a refused login is a lockout, and is not tried again`() throws {
        #expect(try run(hours: 100, error: Self.refusal) == 1 && codes() == ["rotation-lockout"])
    }

    @Test func `a refused administrator is tried only once a day`() throws {
        let refusal = "Login failed: the administrator at db:5432: password authentication failed"
        #expect(try run(hours: 72, error: refusal) <= 4 && codes() == ["rotation-login-unchecked"])
    }

    @Test func `a deleted function does not end the checks unnoticed`() throws {
        try run(hours: 1)
        let revision = try fixture.store.functions.function(FunctionKey(account: StoreFixture.account, name: "f"))?
            .revision
        try fixture.apply(.function(.putFunction(name: "f", expectedRevision: revision, nil)))
        try run(hours: 50)
        #expect(try codes() == ["rotation-login-unchecked"] && findings()[0].text.contains("function is deleted"))
    }

    @Test func `a rotation and a check of a write go before a waiting daily check`() throws {
        try startDueChecks()
        #expect(try report().invocation?.key.isDailyCheck == true)
        try write("second")
        #expect(try report().invocation?.key.isDailyCheck == false && fixture.rowCount("invocations") == 1)
        try answer()
        try run(hours: 26, hasRunner: false)
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        #expect(try report().invocation?.key.isDailyCheck == false && startDueChecks() == 0)
        try performSteps(4)
        #expect(try fixture.rowCount("invocations") == 0 && startDueChecks() == 0)
    }

    @Test func `a running daily check leaves a user's check its own result`() throws {
        try startDueChecks()
        let daily = try claim()
        try test()
        try answer(daily, error: Self.outage)
        try answer()
        #expect(
            try report().rotation.events.map(\.kind) == [.testStarted, .testSucceeded] && report().invocation == nil)
    }

    @Test func `many logins start a few at a time, and are spread over the day`() throws {
        for number in 0..<47 {
            _ = try fixture.create("s\(number)", token: "first")
            try fixture.apply(.rotation(.of("s\(number)"), .rotate(function: Self.function, nil, .later(copy: nil))))
        }
        for _ in 0..<24 { #expect(try startDueChecks() == DailyLoginChecks.startsPerSecondMax) }
        #expect(try startDueChecks() == 0)
        let hours = Set((1...48).map { SecretRotation.offset(ofSecret: $0, within: 24) })
        #expect(hours.count == 24)
    }

    @Test func `only an enabled rotation of a shared login is checked, and only at the level`() throws {
        fixture.level = .v0_13
        try apply(.checkLoginIfDue)
        try test()
        try answer()
        #expect(try report().rotation.evidence == nil && report().invocation == nil)
        fixture.level = .newest
        for handler in ["own.handler", "conclave.generated", "conclave.mysql-personal-user"] {
            try register("f", handler: handler)
            #expect(try run(hours: 30) == 0)
        }
        try register("f", handler: "conclave.valkey")
        try apply(.cancel)
        #expect(try run(hours: 60) == 0 && codes().isEmpty)
    }
}

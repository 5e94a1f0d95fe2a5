import ByteCodec
import RotationClient
import Testing

@testable import Operator

@testable import Rotation

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// The check that follows a write by hand, and the lockout that follows a refused login.
struct LoginWatchTests: LoginScenario {
    let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture()
        try setUp(everyDays: 1)
    }

    @Test func `a refused write is a lockout until its rollback passes`() throws {
        try lockOut()
        try write("also wrong")
        try answer(error: Self.refusal)
        let finding = try #require(try findings().first)
        #expect(try codes() == ["rotation-lockout"] && finding.advice.hasSuffix("--to=first"))
        let rotation = try report().rotation
        #expect(try SecretRotation(decoding: rotation.encoded.span.bytes) == rotation)

        _ = try fixture.move("s", "AWSCURRENT", from: "also wrong", to: "first")
        #expect(try codes() == ["rotation-lockout"])
        try answer()
        #expect(try codes().isEmpty && report().rotation.login == nil)
    }

    @Test(arguments: StepReport.Refusal.allCases + [nil], ["Other words.", refusal])
    func `a report decides on a lockout whatever its message says`(refusal: StepReport.Refusal?, message: String) throws
    {
        var sent = StepReport(failedStage: .login)
        sent.refusal = refusal
        try test()
        try answer(error: message, report: sent)
        #expect(try codes().contains("rotation-lockout") == [.current, .disabledUser].contains(refusal))
        let rotation = try report().rotation
        #expect(try SecretRotation(decoding: rotation.encoded.span.bytes).events.last?.report == sent)
    }

    @Test func `writes that no runner checks raise nothing, hold nothing and keep the history`() throws {
        for number in 0..<5 { try write("v\(number)") }
        #expect(try codes().isEmpty && fixture.rowCount("invocations") == 1 && report().rotation.events.isEmpty)
        try advance(milliseconds: 2 * 86_400_000)
        try performSteps(4)
        #expect(try report().rotation.login == nil && fixture.rowCount("invocations") == 0)
    }

    @Test func `a scheduled rotation repairs a lockout, which lasts until the new value is current`() throws {
        try lockOut()
        try advance(milliseconds: 2 * 86_400_000)
        try performSteps(3)
        #expect(try codes().contains("rotation-lockout"))
        try performSteps(1)
        #expect(try codes().isEmpty && report().invocation == nil)
    }

    @Test(arguments: [
        (refusal, true), ("Login failed: 'app' does not have the password of AWSCURRENT at cache:6379.", true),
        ("Login failed: cache:6379 has no user 'typo'.", true),
        ("Login failed: the administrator at db:5432: password authentication failed", false),
        ("Login failed: AWSPENDING at db:5432: password authentication failed", false),
        ("Login failed: AWSCURRENT at db:5432: too many connections", false),
        ("Network failed: AWSCURRENT at db:5432: no route", false),
    ])
    func `only a refusal of the current login is a lockout`(error: String, isLockout: Bool) throws {
        try test()
        try answer(error: error)
        #expect(try codes() == (isLockout ? ["rotation-lockout"] : []))
        try test()
        try answer()
        #expect(try codes().isEmpty)
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        try performSteps(1)
        try answer(error: error)
        #expect(try codes() == ["rotation-failing"] + (isLockout ? ["rotation-lockout"] : []))
    }

    @Test func `another function neither raises nor ends a lockout`() throws {
        try register("other", handler: "conclave.postgresql-single-user")
        try test(by: Self.arn(ofFunction: "other"))
        try answer(error: Self.refusal)
        #expect(try codes().isEmpty)
        try lockOut()
        try test(by: Self.arn(ofFunction: "other"))
        try answer()
        #expect(try codes() == ["rotation-lockout"])
    }

    @Test(arguments: [nil, refusal]) func `the check of a replaced value counts for nothing`(error: String?) throws {
        try write("replaced")
        let outdated = try claim()
        try write("new")
        try answer(outdated, error: error)
        #expect(try codes().isEmpty && report().rotation.events.isEmpty && report().invocation != nil)
    }

    @Test func `a manual check stands for the check of a write, unless another write follows`() throws {
        try lockOut()
        try write("right")
        try test()
        let outdated = try claim()
        try write("right too")
        try answer(outdated)
        #expect(try codes() == ["rotation-lockout"])
        try test()
        try answer()
        #expect(try codes().isEmpty && report().invocation == nil)
    }

    @Test func `a manual check of a failing rotation waits for the check of a write`() throws {
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        try performSteps(1)
        try answer(error: "Network failed")
        try write("edited")
        let running = try claim()
        try apply(.beginCheck(function: Self.function, version: VersionID("edited")))
        try answer(running)
        try answer(error: Self.refusal)
        #expect(try codes().contains("rotation-lockout") && report().invocation == nil)
    }

    @Test func `many refused writes cause few failed logins, and the last one is checked`() throws {
        var loginCount = 0
        for number in 0..<20 {
            try write("v\(number)")
            guard try report().invocation != nil else { continue }
            try answer(error: Self.refusal)
            loginCount += 1
        }
        #expect(loginCount == Int(LoginStatus.failedLoginsMax))
        try advance(milliseconds: LoginStatus.retryMilliseconds)
        try answer()
        #expect(try codes().isEmpty && report().rotation.run == nil)
    }

    @Test func `a refusal after a restore keeps its own finding and its hold`() throws {
        try write("edited")
        try apply(.checkLogin)
        try answer(error: Self.refusal)
        #expect(try codes() == ["rotation-lockout", "rotation-login-refused"])
        #expect(try report().rotation.dueAt(secret: 1) == nil && report().rotation.rollbackVersion == nil)
    }

    @Test func `nothing is checked below the level, or for a function that is not a shared login's`() throws {
        fixture.level = .v0_12
        try write("old")
        try test()
        try answer(error: Self.refusal)
        #expect(try report().rotation.login == nil)
        fixture.level = .v0_13
        for handler in ["own.handler", "conclave.generated", "conclave.mysql-personal-user"] {
            let name = "f\(fixture.index)"
            try register(name, handler: handler)
            try apply(.rotate(function: Self.arn(ofFunction: name), nil, .later(copy: nil)))
            try write(handler)
            #expect(try report().rotation.login == nil)
        }
    }
}

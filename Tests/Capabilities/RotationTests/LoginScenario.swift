import RotationClient
import Testing

@testable import Operator
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// A test that acts as the user, the leader and the runner for the secret `s`, which the function `f` rotates.
protocol LoginScenario {
    var fixture: StoreFixture { get }
}

extension LoginScenario {
    static var function: String { arn(ofFunction: "f") }
    static var refusal: String { "Login failed: AWSCURRENT at db:5432: password authentication failed" }

    static func arn(ofFunction name: String) -> String { "arn:aws:lambda:eu-north-1:123456789012:function:\(name)" }

    /// Creates `s`, which a built-in database function rotates on a schedule.
    func setUp(everyDays days: UInt16) throws {
        try register("f", handler: "conclave.postgresql-single-user")
        _ = try fixture.create("s", token: "first")
        try apply(.rotate(function: Self.function, RotationRules(days: days), .later(copy: nil)))
    }

    /// Creates or replaces a function.
    func register(_ name: String, handler: String, variables: [String: String] = [:]) throws {
        let key = FunctionKey(account: StoreFixture.account, name: name)
        var function = LambdaFunction(FunctionARN(key, in: StoreFixture.scope))
        function.content.handler = handler
        function.content.environment = variables
        let revision = try fixture.store.functions.function(key)?.revision
        try fixture.apply(.function(.putFunction(name: name, expectedRevision: revision, function.stored)))
    }

    func apply(_ command: RotationCommand) throws {
        #expect(try fixture.apply(.rotation(.of("s"), command)).failure == nil)
    }

    func report() throws -> RotationReport {
        try fixture.store.rotations.report(of: try #require(try fixture.record("s")))
    }

    func findings() throws -> [Finding] {
        let (monitor, start) = (RotationFindings(store: fixture.store), ContinuousClock.now)
        _ = try monitor.findings(at: fixture.now, start)
        return try monitor.findings(at: fixture.now, start + .seconds(600))
    }

    func codes() throws -> [String] { try findings().map(\.code).sorted() }

    func write(_ version: String) throws { _ = try fixture.put("s", version) }

    func delete(_ name: String = "s") throws {
        #expect(try fixture.apply(.deleteSecret(.of(name), .afterWindow(days: 30))).failure == nil)
    }

    func test(by function: String = Self.function) throws {
        try apply(.test(function: function, copy: .of("copy\(fixture.index)", "v", in: "s")))
    }

    func advance(milliseconds: Int64) throws {
        fixture.now = fixture.now.adding(milliseconds: milliseconds)
        for due in try fixture.store.rotations.dueCommands(by: fixture.now, limit: 10) {
            try fixture.apply(due.command)
        }
    }

    func claim() throws -> InvocationKey {
        let key = try #require(try report().invocation?.key)
        let claim = InvocationClaim(nonce: 7, receiptID: "", runnerName: "r")
        try fixture.apply(.function(.claimInvocation(key, claim, until: fixture.now.adding(days: 9))))
        return key
    }

    /// Ends the claimed invocation `key`, or else the waiting one.
    func answer(_ key: InvocationKey? = nil, error: String? = nil, text: String = "", report: StepReport? = nil) throws
    {
        let result = InvocationResult(isError: error != nil, text: error ?? text, report: report)
        try fixture.apply(.function(.completeInvocation(try key ?? claim(), nonce: 7, secret: nil, result)))
    }

    func performSteps(_ count: Int) throws {
        for _ in 0..<count {
            let rotation = try report().rotation
            let run = try #require(rotation.run)
            let key = try claim()
            if run.step == .createSecret { _ = try fixture.put("s", run.token.rawValue, stages: ["AWSPENDING"]) }
            if run.step == .finishSecret {
                _ = try fixture.move("s", "AWSCURRENT", from: rotation.currentVersion?.rawValue, to: run.token.rawValue)
            }
            try answer(key)
        }
    }

    func lockOut() throws {
        try write("wrong")
        try answer(error: Self.refusal)
    }
}

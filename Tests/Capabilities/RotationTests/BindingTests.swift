import ByteCodec
import RotationClient
import Testing

@testable import Operator

@testable import Rotation

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// How a rotation gets its bound login, keeps it, and reports another one.
struct BindingTests {
    private static let function = arn(ofFunction: "f")
    private let fixture: StoreFixture
    private let app: BoundLogin
    private let ann: BoundLogin

    private static func arn(ofFunction name: String) -> String {
        "arn:aws:lambda:eu-north-1:123456789012:function:\(name)"
    }

    /// Creates the secret `s`, which a built-in database function rotates daily, starting tomorrow.
    init() throws {
        fixture = try StoreFixture()
        let server = try #require(LoginServer("db"))
        app = BoundLogin(engine: .postgres, server: server, user: "app", tls: .verify, administrator: "keeper")
        ann = BoundLogin(engine: .postgres, server: server, user: "ann", tls: .verify, administrator: "keeper")
        for name in ["f", "g"] {
            var function = LambdaFunction(
                FunctionARN(FunctionKey(account: StoreFixture.account, name: name), in: StoreFixture.scope))
            function.content.handler = "conclave.postgresql-alternating-users"
            try fixture.apply(.function(.putFunction(name: name, expectedRevision: nil, function.stored)))
        }
        _ = try fixture.create("s", token: "first")
        try apply(.rotate(function: Self.function, RotationRules(days: 1), .later(copy: nil)))
    }

    private func apply(_ command: RotationCommand) throws {
        let mutation = Mutation.fixed(.rotation(.of("s"), command))
        let bytes = mutation.encode()
        #expect(try Mutation(decoding: bytes.span.bytes).encode() == bytes)
        #expect(try fixture.apply(.rotation(.of("s"), command)).failure == nil)
    }

    private func report() throws -> RotationReport {
        try fixture.store.rotations.report(of: try #require(try fixture.record("s")))
    }

    private func rotation() throws -> SecretRotation { try report().rotation }

    private func advice() throws -> [String] {
        try BindingFindings(store: fixture.store).findings(in: .summary).map(\.advice)
    }

    private func test(by function: String = Self.function, with login: BoundLogin? = nil) throws {
        try apply(.test(function: function, copy: .of("copy\(fixture.index)", "v", in: "s"), login: login))
    }

    private func allowedLogin() throws -> BoundLogin? {
        try rotation().allowedLogin(in: try #require(try report().invocation?.key))
    }

    /// - Parameter meanwhile: Is applied while the runner has the invocation.
    private func answer(_ report: StepReport?, meanwhile: RotationCommand? = nil) throws {
        let key = try #require(try self.report().invocation?.key)
        let claim = InvocationClaim(nonce: 7, receiptID: "", runnerName: "r")
        try fixture.apply(.function(.claimInvocation(key, claim, until: fixture.now.adding(days: 9))))
        if let meanwhile { try apply(meanwhile) }
        let result = InvocationResult(isError: report?.failedStage != nil, text: "", report: report)
        try fixture.apply(.function(.completeInvocation(key, nonce: 7, secret: nil, result)))
    }

    private func used(_ login: BoundLogin, failingAt stage: StepReport.Stage? = nil) -> StepReport {
        var report = StepReport(failedStage: stage)
        report.login = login
        if stage == nil { report.workingLogins = [.current] }
        return report
    }

    private var otherUser: StepReport {
        var report = StepReport(failedStage: .binding)
        report.differingParts = [.user]
        return report
    }

    @Test func `only a working login of the secret's own function binds, and only once`() throws {
        try test()
        try answer(used(ann, failingAt: .login))
        try test(by: Self.arn(ofFunction: "g"))
        try answer(used(ann))
        try test(with: ann)
        try answer(used(ann))
        try test()
        try answer(nil)
        #expect(try rotation().settings?.boundLogin == nil)
        for login in [app, ann] {
            try test()
            try answer(used(login))
            #expect(try rotation().settings?.boundLogin == app)
        }
    }

    @Test func `a difference lasts until a runner has seen the bound login again`() throws {
        try apply(.bindLogin(app, function: Self.function))
        for version in ["pasted", "edited"] {
            _ = try fixture.put("s", version)
            try answer(otherUser)
            let finding = try #require(try BindingFindings(store: fixture.store).findings(in: .summary).first)
            #expect(finding.text.contains("--to=first") && finding.advice.hasPrefix("conclave secret rotate "))
        }
        let stored = try rotation()
        #expect(try SecretRotation(decoding: stored.encoded.span.bytes) == stored)
        // A runner of release 0.13.0 compares nothing.
        try test()
        try answer(nil)
        #expect(try advice().count == 1)
        _ = try fixture.move("s", "AWSCURRENT", from: "edited", to: "first")
        try answer(used(app, failingAt: .network))
        #expect(try advice().isEmpty)
    }

    @Test func `a plan's login holds for its test alone, and hides no difference`() throws {
        try apply(.bindLogin(app, function: Self.function))
        _ = try fixture.put("s", "moved")
        try test(with: ann)
        #expect(try allowedLogin() == ann)
        try answer(used(ann))
        #expect(try rotation().plannedLogin == nil && advice().count == 1)

        try test(with: ann)
        try apply(.rotate(function: Self.function, nil, .later(copy: .of("later", "v", in: "s"))))
        #expect(try allowedLogin() == app)
        try test(with: ann)
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("run"))))
        #expect(try allowedLogin() == app)

        try answer(otherUser)
        try apply(.beginCheck(function: Self.function, version: VersionID("moved"), login: ann))
        #expect(try allowedLogin() == ann)
        let unplanned = RotationCommand.beginCheck(function: Self.function, version: VersionID("moved"))
        #expect(try fixture.apply(.rotation(.of("s"), unplanned)).failure == .rotation(.unfinished))
        try answer(used(ann))
        try apply(.bindLogin(ann, function: Self.function))
        #expect(try advice().isEmpty && rotation().run != nil)
    }

    @Test func `a step that has the former binding is repeated, and does not fail the rotation`() throws {
        try apply(.bindLogin(app, function: Self.function))
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("run"))))
        try answer(otherUser, meanwhile: .bindLogin(ann, function: Self.function))
        #expect(try rotation().run?.failureCount == 0 && advice().isEmpty && allowedLogin() == ann)
    }

    @Test func `no other command changes the binding`() throws {
        try apply(.bindLogin(app, function: Self.function))
        let other = Self.arn(ofFunction: "g")
        for command: RotationCommand in [
            .cancel, .rotate(function: other, RotationRules(days: 2), .now(token: VersionID("run"))), .abandon,
            .checkLogin, .reschedule,
        ] {
            try apply(command)
            #expect(try rotation().settings?.boundLogin == app)
        }
        let replicated = try #require(try rotation().replicatedRotation)
        var bytes: [UInt8] = []
        replicated.write(to: &bytes)
        #expect(try ReplicatedRotation(decoding: bytes.span.bytes) == replicated)
    }

    @Test func `commands that carry a login need level 13`() {
        let (copy, version) = (NewVersion.of("c", "v", in: "s"), VersionID("c"))
        let commands: [RotationCommand] = [
            .bindLogin(app, function: "f"), .test(function: "f", copy: copy, login: app),
            .beginCheck(function: "f", version: version, login: app), .test(function: "f", copy: copy),
        ]
        #expect(commands.map { Command.rotation(.of("s"), $0).level } == [.v0_14, .v0_14, .v0_14, .oldestServed])
    }
}

import ByteCodec
import RotationClient
import Testing

@testable import Operator
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// What ends a lockout and what does not, and what a deletion and a restore do to a rotation.
struct LockoutTransitionTests: LoginScenario {
    enum Cause: CaseIterable { case refusedWrite, refusedAfterRecovery, unfinishedRotation }

    /// Changes that show no working login.
    enum Change: CaseIterable {
        case turnOff, turnOn, abandon, deleteAndRestore, deleteAndRestoreAsAWS, failedCheck, refusedWrite, wait
    }

    enum Repair: CaseIterable { case check, write, rotation }

    let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture()
        try setUp(everyDays: 30)
    }

    private var isLockedOut: Bool { get throws { try codes().contains("rotation-lockout") } }

    /// Fails every invocation that is waiting.
    private func failAll(with error: String = "Network failed") throws {
        while try report().invocation != nil { try answer(error: error) }
    }

    private func check() throws {
        let rotation = try report().rotation
        guard let run = rotation.stalledRun else { return try test() }
        try apply(
            .beginCheck(
                function: Self.function,
                version: rotation.hasSetPassword ? run.token : try #require(rotation.currentVersion)))
    }

    private func begin(_ cause: Cause) throws {
        switch cause {
        case .refusedWrite: try lockOut()
        case .refusedAfterRecovery:
            try apply(.checkLogin)
            try answer(error: Self.refusal)
        case .unfinishedRotation:
            try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
            try performSteps(2)
            try failAll()
        }
    }

    private func make(_ change: Change) throws {
        switch change {
        case .turnOff: try apply(.cancel)
        // These two may find nothing to do.
        case .turnOn: try fixture.apply(.rotation(.of("s"), .rotate(function: Self.function, nil, .later(copy: nil))))
        case .abandon: try fixture.apply(.rotation(.of("s"), .abandon))
        case .deleteAndRestore, .deleteAndRestoreAsAWS:
            try delete()
            #expect(try codes().isEmpty && report().invocation == nil)
            try fixture.apply(
                change == .deleteAndRestore ? .rotation(.of("s"), .restoreSecret) : .restoreSecret(.of("s")))
        case .failedCheck: try check()
        case .refusedWrite:
            try write("wrong\(fixture.index)")
            try failAll(with: Self.refusal)
        case .wait: try advance(milliseconds: 3_600_000)
        }
        try failAll()
    }

    @Test(arguments: Cause.allCases, Repair.allCases)
    func `a lockout outlasts every two changes, and ends with a login that works`(cause: Cause, repair: Repair) throws {
        for first in Change.allCases {
            for second in Change.allCases {
                let scenario = try Self()
                try scenario.begin(cause)
                for change in [first, second] {
                    try scenario.make(change)
                    #expect(try scenario.isLockedOut, "after \(change), in \(first), \(second)")
                }
                try scenario.perform(repair)
                #expect(try !scenario.isLockedOut, "after \(first), \(second)")
            }
        }
    }

    private func perform(_ repair: Repair) throws {
        switch repair {
        case .check: try check()
        case .write:
            try write("right")
            // After three refusals, the check of a write waits.
            if try report().invocation == nil { try advance(milliseconds: LoginStatus.retryMilliseconds) }
        case .rotation:
            let token = try report().rotation.run?.token ?? VersionID("repair")
            try apply(.rotate(function: Self.function, nil, .now(token: token)))
            return try performSteps(4)
        }
        try answer(text: "Login: AWSCURRENT works.")
    }

    /// Like `begin`, with a binding and with the report of `conclave-database`.
    private func beginBound(_ cause: Cause) throws {
        let server = try #require(LoginServer("db"))
        let login = BoundLogin(engine: .postgres, server: server, user: "app", tls: nil, administrator: nil)
        try apply(.bindLogin(login, function: Self.function))
        guard cause == .unfinishedRotation else { return try begin(cause) }
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        try performSteps(1)
        var report = StepReport()
        report.workingLogins = [.current]
        try answer(report: report)
        try failAll()
    }

    @Test(
        arguments: Cause.allCases, ["conclave.generated", "conclave.postgresql-alternating-users", "own.handler", nil])
    func `a lockout outlasts its function`(cause: Cause, nextHandler: String?) throws {
        try beginBound(cause)
        if let nextHandler {
            try apply(.cancel)
            try register("g", handler: nextHandler)
            try apply(.rotate(function: Self.arn(ofFunction: "g"), nil, .later(copy: nil)))
            try failAll()
        } else {
            let revision = try fixture.store.functions.function(FunctionKey(account: StoreFixture.account, name: "f"))?
                .revision
            #expect(
                try fixture.apply(.function(.putFunction(name: "f", expectedRevision: revision, nil))).failure == nil)
        }
        #expect(try isLockedOut)
    }

    @Test(arguments: Cause.allCases) func `replicas get the lockout of a rotation that is off`(cause: Cause) throws {
        try beginBound(cause)
        try apply(.cancel)
        var replica = SecretRotation()
        func deliver() throws -> ReplicatedRotation {
            var bytes: [UInt8] = []
            try #require(try report().rotation.replicatedRotation).write(to: &bytes)
            let delivered = try ReplicatedRotation(decoding: bytes.span.bytes)
            replica.adopt(delivered, of: try report().record.reference, at: fixture.now)
            return delivered
        }
        #expect(try !deliver().belowLevel13.isOffAndLockedOut && replica.isLockedOut)
        let changedAt = try report().record.changedAt
        try perform(.check)
        #expect(try report().record.changedAt > changedAt, "only a changed secret is delivered")
        let repaired = try deliver()
        #expect(!replica.isLockedOut)
        replica.adopt(repaired.belowLevel13, of: try report().record.reference, at: fixture.now)
        #expect(replica.settings?.boundLogin != nil, "a region of release 0.13.0 unbinds nothing")
    }

    @Test func `turning off keeps the check of a correction`() throws {
        try lockOut()
        try write("right")
        try apply(.cancel)
        try answer()
        #expect(try codes().isEmpty && report().rotation.login == nil)
        try write("unwatched")
        #expect(try report().invocation == nil)
    }

    @Test func `below the level, turning off ends a lockout and a deletion leaves no mark`() throws {
        fixture.level = .v0_13
        try lockOut()
        try delete()
        #expect(try report().rotation.login == nil && report().rotation.settings?.isOffByDeletion == false)
    }

    @Test func `a restore turns the rotation on in its old window, and checks the login`() throws {
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        try performSteps(4)
        let window = try report().rotation.window
        try delete()
        try delete()
        let deleted = try report().rotation
        #expect(try SecretRotation(decoding: deleted.encoded.span.bytes) == deleted)
        fixture.now = fixture.now.adding(days: 5)
        try fixture.apply(.restoreSecret(.of("s")))
        #expect(try report().state == .off, "as in AWS")
        try apply(.restoreSecret)
        #expect(try report().state == .idle && report().rotation.window == window)
        try answer(error: Self.refusal)
        #expect(try isLockedOut)
    }

    @Test(arguments: [true, false]) func `a restore leaves off what a caller has turned off`(isBeforeDeletion: Bool)
        throws
    {
        if isBeforeDeletion { try apply(.cancel) }
        try delete()
        if !isBeforeDeletion {
            try fixture.apply(.restoreSecret(.of("s")))
            try apply(.rotate(function: Self.function, nil, .later(copy: nil)))
            #expect(try report().rotation.settings?.isOffByDeletion == false)
            try apply(.cancel)
        }
        try apply(.restoreSecret)
        #expect(try report().state == .off && report().record.deletion == nil && report().invocation == nil)
    }

    @Test func `a restore finishes the rotation that the deletion has paused`() throws {
        try apply(.rotate(function: Self.function, nil, .now(token: VersionID("t"))))
        try performSteps(2)
        try delete()
        try apply(.restoreSecret)
        try performSteps(4)
        #expect(try report().rotation.currentVersion == VersionID("t") && codes().isEmpty)
    }

    @Test func `a restore leaves another region's function to the operator`() throws {
        try apply(.rotate(function: Self.function.replacing("eu-north-1", with: "eu-west-1"), nil, .later(copy: nil)))
        try delete()
        try apply(.restoreSecret)
        #expect(try codes() == ["rotation-dormant"])
    }
}

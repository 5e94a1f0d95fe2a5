import ByteCodec
import RotationClient
import Testing

@testable import Operator
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// The rotations that the cluster owes after `EndPrevious`.
struct LoginEndingTests: LoginScenario {
    enum Disturbance: CaseIterable { case resumed, terraform, turnedOffAndOn, deletedAndRestored }

    private static let alternating = "conclave.postgresql-alternating-users"

    let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture()
        try register("f", handler: Self.alternating)
        _ = try fixture.create("s", token: "first")
    }

    private var stage: LoginEnding.Stage? { get throws { try report().rotation.settings?.ending?.oldLogin } }

    private func request(_ oldLogin: LoginEnding.Stage? = nil, by function: String = Self.function) throws {
        try apply(.rotate(function: function, nil, .ending(LoginEnding.Request(oldLogin: oldLogin))))
    }

    /// The other findings would decrypt an administrator's name, and the fixture's values are not encrypted.
    private func isReported() throws -> Bool {
        let store = fixture.store
        return try !OldLoginFindings(store: store, names: SecretNameScanner(store: store)).findings(in: .summary)
            .isEmpty
    }

    /// Acts as the scheduler and the runner, and returns the number of rotations.
    @discardableResult
    private func rotate(atMost limit: Int = 5) throws -> Int {
        for count in 0..<limit {
            while try report().rotation.check?.invocation != nil { try answer() }
            try advance(milliseconds: 1_000)
            guard try report().rotation.run != nil else { return count }
            try performSteps(4)
        }
        return limit
    }

    @Test(arguments: [
        (alternating, 2), ("conclave.valkey", 2), ("conclave.mysql-single-user", 1), ("conclave.generated", 1),
        ("conclave.postgresql-personal-user", 1), ("own.handler", 2),
    ])
    func `each function owes what ends its login, without a schedule`(handler: String, count: Int) throws {
        try register("f", handler: handler)
        try request()
        #expect(try report().rotation.run == nil, "only the scheduler starts it, under its gate")
        #expect(try isReported())
        #expect(try rotate() == count)
        #expect(try stage == .ended && !isReported())
    }

    @Test func `a pending value takes one more rotation`() throws {
        _ = try fixture.put("s", "pending", stages: ["AWSPENDING"])
        try request()
        #expect(try stage == .pending)
    }

    @Test(arguments: Disturbance.allCases)
    func `a disturbance neither adds nor drops a rotation`(disturbance: Disturbance) throws {
        try request()
        try rotate(atMost: 1)
        switch disturbance {
        case .resumed: try request(.ended)
        case .terraform: try apply(.rotate(function: Self.function, RotationRules(days: 30), .later(copy: nil)))
        case .turnedOffAndOn:
            try apply(.cancel)
            #expect(try rotate() == 0 && codes().contains("old-login-works"))
            try apply(.rotate(function: Self.function, nil, .later(copy: nil)))
        case .deletedAndRestored:
            try delete()
            try apply(.restoreSecret)
        }
        #expect(try rotate() == 1 && stage == .ended)
    }

    @Test(arguments: [LoginEnding.Stage.current, nil])
    func `a second leaver or leak adds a rotation for the new login`(second: LoginEnding.Stage?) throws {
        try request(.current)
        try rotate(atMost: 1)
        try request(.previous)
        #expect(try stage == .previous)
        try request(second)
        #expect(try rotate() == 2)
    }

    @Test func `a change to alternating users adds a rotation`() throws {
        try register("single", handler: "conclave.postgresql-single-user")
        try request(by: Self.arn(ofFunction: "single"))
        try request()
        #expect(try rotate() == 2)
    }

    @Test func `a rollback to the old login starts over`() throws {
        try request()
        try rotate(atMost: 1)
        _ = try fixture.move("s", "AWSCURRENT", from: try report().rotation.currentVersion?.rawValue, to: "first")
        #expect(try stage == .current)
    }

    @Test func `a write starts over, since it may have the old login`() throws {
        try request()
        try rotate(atMost: 1)
        _ = try fixture.put("s", "the old login")
        #expect(try stage == .current)
    }

    @Test func `resuming a request that has succeeded ends no further login`() throws {
        try request()
        try rotate()
        try request(.ended)
        #expect(try rotate() == 0 && stage == .ended)
    }

    @Test func `abandoning delays the next rotation, and then gives the request up`() throws {
        try request()
        try advance(milliseconds: 1)
        try apply(.abandon)
        #expect(try rotate() == 0 && stage == .current)
        try apply(.abandon)
        try advance(milliseconds: 7_200_000)
        #expect(try report().rotation.run == nil && stage == .givenUp)
    }

    @Test func `a replica stores the request, and rotates only once it is the primary`() throws {
        try request()
        var bytes: [UInt8] = []
        try #require(try report().rotation.replicatedRotation).write(to: &bytes)
        let delivered = try ReplicatedRotation(decoding: bytes.span.bytes)
        var replica = SecretRotation()
        replica.adopt(delivered, of: try report().record.reference, at: fixture.now)
        #expect(replica.owedEnding != nil && replica.dueAt(secret: 1) == nil)
        #expect(delivered.belowLevel13.settings.ending == nil)
        replica.continueSchedule(valueWrittenAt: nil, at: fixture.now)
        #expect(replica.dueAt(secret: 1) == fixture.now)
    }
}

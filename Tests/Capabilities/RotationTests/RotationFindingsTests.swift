import Testing

@testable import Operator

@testable import Rotation

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

struct RotationFindingsTests {
    private static let function = "arn:aws:lambda:eu-north-1:123456789012:function:f"
    private let fixture: StoreFixture
    private let monitor: RotationFindings
    private let start = ContinuousClock.now

    init() throws {
        fixture = try StoreFixture()
        monitor = RotationFindings(store: fixture.store)
    }

    private func add(_ name: String, _ begin: RotationCommand.Start = .later(copy: nil)) throws {
        _ = try fixture.create(name, token: "first")
        try fixture.apply(.rotation(.of(name), .rotate(function: Self.function, RotationRules(days: 1), begin)))
    }

    private func poll(after seconds: Int = 0) throws -> [Finding] {
        try monitor.findings(at: fixture.now, start + .seconds(seconds))
    }
    private func readCount() throws -> Int {
        try fixture.store.withIndex(RotationGroup.self) { index, _ in index.readCount }
    }

    @discardableResult
    private func claim(_ name: String) throws -> InvocationKey {
        let record = try #require(try fixture.record(name))
        let key = try #require(try fixture.store.rotations.report(of: record).rotation.invocation)
        let claim = InvocationClaim(nonce: 7, receiptID: "", runnerName: "r")
        try fixture.apply(.function(.claimInvocation(key, claim, until: fixture.now.adding(milliseconds: 60_000))))
        return key
    }

    private func fail(_ name: String) throws {
        try fixture.apply(
            .function(
                .completeInvocation(
                    try claim(name), nonce: 7, secret: nil, InvocationResult(isError: true, text: "quoted"))))
    }

    @Test(arguments: [30, 300]) func `a poll reads only changed rows, however many rotations there are`(count: Int)
        throws
    {
        for number in 0..<count { try add("s\(number)") }
        #expect(try poll().isEmpty && readCount() == count)

        fixture.now = fixture.now.adding(days: 10)
        let overdue = try poll()
        #expect(overdue.count == Finding.listedMax + 1 && overdue.map(\.count).reduce(0, +) == count)
        #expect(overdue.allSatisfy { $0.code == "rotation-overdue" })
        #expect(
            try fixture.store.rotations.problemCounts(at: fixture.now).overdueCount == count && readCount() == count)

        try fixture.apply(.rotation(.of("s3"), .cancel))
        #expect(try poll().map(\.count).reduce(0, +) == count - 1 && readCount() == count + 1)
    }

    @Test func `a failure names its secret, but omits the function's output`() throws {
        try add("s", .now(token: .random()))
        try fail("s")
        let finding = try #require(try poll().first)
        #expect(finding.code == "rotation-failing" && finding.subject == "\(SecretReference.of("s").arn)")
        #expect(finding.text.contains("createSecret") && !finding.text.contains("quoted"))
        try fixture.apply(.rotation(.of("s"), .retry))
        #expect(try poll().map(\.subject) == [finding.subject], "also while the next try waits")
        try fixture.apply(.rotation(.of("s"), .abandon))
        #expect(try poll().isEmpty)
    }

    @Test func `a step that waits for a busy runner gets more time than one without a runner`() throws {
        for name in ["first", "second"] { try add(name, .now(token: .random())) }
        #expect(try poll().isEmpty && poll(after: 14).isEmpty)
        #expect(try poll(after: 15).map(\.code) == ["rotation-no-runner"])
        try claim("first")
        #expect(try poll(after: 16).isEmpty && poll(after: 315).isEmpty)
        #expect(try poll(after: 316).map(\.code) == ["rotation-no-runner"])
    }

    @Test func `the findings follow an installed snapshot`() throws {
        let other = try StoreFixture(keyring: fixture.store.keyring)
        let directory = try SnapshotDirectory()
        let otherMonitor = RotationFindings(store: other.store)
        #expect(try otherMonitor.findings(at: fixture.now, start).isEmpty)
        try add("s", .now(token: .random()))
        try fail("s")
        try fixture.store.writeSnapshot(to: directory.image, attachment: [])
        try other.store.install(snapshot: directory.image)
        #expect(try otherMonitor.findings(at: fixture.now, start).map(\.code) == ["rotation-failing"])
    }
}

import Testing

@testable import Regions
@testable import RegionLinks
@testable import Operator

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

struct ReplicaFindingsTests {
    private let home: RegionFixture
    private let away: RegionFixture

    init() throws {
        home = try RegionFixture("eu-north-1")
        away = try RegionFixture("us-east-1")
        try home.pair(with: away)
    }

    private func replicate(_ name: String) throws {
        try home.create(name, "one", replicas: ReplicaRequest([ReplicaRequest.Target(region: away.region)]))
    }

    private func poll(after seconds: Int64 = 0) throws -> [Finding] {
        try ReplicaFindings(store: home.store, contactTracker: RegionContactTracker()).findings(
            at: home.fixture.now.adding(milliseconds: seconds * 1_000))
    }

    private func readCount() throws -> Int {
        try home.store.withIndex(ReplicationGroup.self) { index, _ in index.readCount }
            + home.store.withIndex(DeliveryGroup.self) { index, _ in index.readCount }
    }

    @Test(arguments: [30, 300]) func `a poll reads no rows of unchanged replicas, even while all are pending`(
        count: Int
    ) throws {
        for number in 0..<count { try replicate("s\(number)") }
        // Each change advanced the fixture's clock by one second.
        #expect(try poll(after: -Int64(count)).isEmpty)
        let first = try readCount()
        #expect(try poll(after: 21).map(\.code) == ["region-lagging"] && readCount() == first)

        try TestDelivery.all(from: home, to: away)
        #expect(try poll(after: 21).isEmpty)
        let second = try readCount()
        _ = try home.put("s3", "v2", value: "two")
        #expect(try poll(after: 21).map(\.code) == ["region-lagging"] && readCount() == second + 1)
    }

    @Test func `failed replicas beyond the listed ones are counted`() throws {
        for number in 0..<Finding.listedMax + 5 {
            try away.create("s\(number)", "theirs", suffix: "XyZ789")
            try replicate("s\(number)")
        }
        try TestDelivery.all(from: home, to: away)
        let findings = try poll()
        #expect(
            findings.allSatisfy { $0.code == "replica-failed" }
                && findings.map(\.count) == Array(repeating: 1, count: Finding.listedMax) + [5])
    }
}

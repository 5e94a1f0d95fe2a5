import ByteCodec
import Testing

@testable import RegionLinks
@testable import Crypto

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Comparing regions after a restore")
struct RegionRestoreTests {
    let home: RegionFixture
    let away: RegionFixture

    init() throws {
        home = try RegionFixture("home")
        away = try RegionFixture("away")
        try home.pair(with: away)
        for name in ["s", "t"] { try home.create(name, "one", replicas: ReplicaRequest([.init(region: "away")])) }
        try TestDelivery.all(from: home, to: away)
    }

    private func comparisons() throws -> [DeliveryResult] {
        try home.store.replicas.pendingDeliveries(to: "away", after: 0).compactMap { CopyDigest($0) }.map {
            try away.store.replicas.compare($0, from: "home")
        }
    }

    @Test("a digest shows whether a replica matches its primary")
    func digests() throws {
        try home.apply(.setHistoryID(of: "away", to: 1))
        _ = try home.put("t", "v2", value: "two")
        #expect(try comparisons() == [.done, .incomplete])
        let delivery = try TestDelivery(from: home, to: away)
        let batch = try #require(try delivery.next())
        try away.apply(batch.command)
        #expect(try comparisons() == [.done], "the digest has settled s, and only the answer for t was lost")
    }

    @Test("a replica restored from a snapshot stays, although its primary removed it")
    func orphan() throws {
        try home.apply(.removeReplicas(.of("s"), regions: ["away"]))
        // The other region acknowledges the removal, then loses it in a restore.
        let delivery = try TestDelivery(from: home, to: away)
        _ = try #require(try delivery.next())
        try delivery.settle(.deliveries([.done]))
        _ = try away.fixture.createCluster()
        _ = try away.fixture.cluster(.refound(by: .newcomer(.of("new"))))
        try TestDelivery.all(from: away, to: home)
        #expect(try away.content("s") != nil)
        try away.apply(.setPaused(false, region: "home"))
        try TestDelivery.all(from: away, to: home)
        #expect(try away.content("s") != nil && away.content("t") == home.content("t"))
    }

    @Test("digests and the rows of lagging replicas have a stable encoding")
    func bytes() throws {
        let secret = SecretReference.of("n")
        let account = try #require(AccountID(rawValue: 1))
        let name: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 1, 1, 110, 6] + Array("AbC123".utf8)
        let digest = CopyDigest(account: account, secret: secret, digest: .of("d"))
        let expected: [UInt8] = [1] + name + digest.digest.bytes
        #expect(CopyDigest.encode([digest]).withUnsafeBytes { $0.elementsEqual(expected) })
        let row = DeliveryRow(
            logIndex: 1, pendingSince: StoreFixture.start,
            resource: .secret(SecretKey(account: account, name: secret.name), secret.suffix),
            kind: .behind(deliveredUpToValueNumber: 7))
        #expect(Array(row.encoded.dropFirst(17)) == name + [5, 0, 0, 0, 0, 0, 0, 0, 7])
    }
}

import SeededRandom
import Testing

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Three regions follow the highest promotion")
struct PromotionTests {
    let a: RegionFixture
    let b: RegionFixture
    let c: RegionFixture

    /// The primary is in `a`. `b` gets its replica before `c` does.
    init() throws {
        a = try RegionFixture("a")
        b = try RegionFixture("b")
        c = try RegionFixture("c")
        for (one, other) in [(a, b), (a, c), (b, c)] { try one.pair(with: other) }
        try a.create("s", "one", replicas: ReplicaRequest([.init(region: "b")]))
        try TestDelivery.all(from: a, to: b)
        try a.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")])))
        for place in [b, c] { try TestDelivery.all(from: a, to: place) }
    }

    private func promote(_ place: RegionFixture, from lost: RegionFixture) throws {
        try place.apply(
            .beginPromotion(from: lost.region, number: try place.store.replicas.promotionPlan(from: lost.region).epoch))
        #expect(try place.apply(.takeOver(.of("s"))).failure == nil)
        _ = try place.put("s", "of-\(place.region)", value: place.region)
    }

    /// Delivers over all links in random order. Expects one primary to remain, and all regions to match it after
    /// `rejoin`.
    private func expectAllFollow(_ winner: RegionFixture, seed: UInt64) throws {
        var generator = SplitMix(seed: seed)
        func deliver() throws {
            let links = [(a, b), (a, c), (b, a), (b, c), (c, a), (c, b)]
            for _ in 0..<2 {
                for (one, other) in links.shuffled(using: &generator) { try TestDelivery.all(from: one, to: other) }
            }
        }
        _ = try a.put("s", "late", value: "late")
        let content = try winner.content("s")
        try deliver()
        for place in [a, b, c] where place !== winner {
            #expect(try place.replication("s")?.primaryRegion == winner.region)
            try place.apply(.rejoin(region: winner.region))
        }
        try deliver()
        for place in [a, b, c] { #expect(try place.content("s") == content) }
        #expect(try winner.replication("s")?.replicas.map(\.status) == [.inSync, .inSync])
    }

    @Test("the third region follows automatically", arguments: sampled(1...6))
    func one(seed: UInt64) throws {
        try promote(b, from: a)
        try expectAllFollow(b, seed: seed)
    }

    @Test("only one of two concurrent promotions wins", arguments: sampled(1...12))
    func tie(seed: UInt64) throws {
        try promote(b, from: a)
        try promote(c, from: a)
        try expectAllFollow(c, seed: seed)
    }

    @Test("a second promotion outranks the first", arguments: sampled(1...12))
    func second(seed: UInt64) throws {
        try promote(c, from: a)
        try TestDelivery.all(from: c, to: b)
        try promote(b, from: c)
        #expect(try b.store.replicas.region("c")?.lastPromotion?.epoch == 2)
        try expectAllFollow(b, seed: seed)
    }

    @Test("the former primary cannot force a replica back")
    func force() throws {
        try promote(b, from: a)
        try TestDelivery.all(from: b, to: c)
        try a.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")], isForced: true)))
        try TestDelivery.all(from: a, to: c)
        #expect(try c.content("s") == b.content("s"))
    }

    @Test("a region that only detached its replica cannot take over other replicas")
    func detached() throws {
        try b.apply(.promote(.of("s")))
        try b.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")], isForced: true)))
        try TestDelivery.all(from: b, to: c)
        #expect(try c.replication("s")?.primaryRegion == "a")
    }

    @Test("an unpaired region is listed in the plan, and follows only when forced")
    func unpaired() throws {
        try b.apply(.removeRegion(region: "c"))
        #expect(try b.store.replicas.promotionPlan(from: "a").unpairedRegions == ["c"])
        try promote(b, from: a)
        try b.pair(with: c)
        for isForced in [false, true] {
            try b.apply(.addReplicas(.of("s"), ReplicaRequest([.init(region: "c")], isForced: isForced)))
            try TestDelivery.all(from: b, to: c)
            #expect(try c.replication("s")?.primaryRegion == (isForced ? "b" : "a"))
        }
    }

    @Test("a third region that was ahead keeps versions missing from the promoted one")
    func ahead() throws {
        _ = try a.put("s", "v2", value: "only in c")
        try TestDelivery.all(from: a, to: c)
        try promote(b, from: a)
        try TestDelivery.all(from: b, to: c)
        #expect(try c.content("s") == b.content("s"))
        #expect(try c.fixture.record("s")?.version(VersionID("v2"))?.labels == [])
    }

    @Test("the rejoin plan lists every undelivered version, labelled or not")
    func lost() throws {
        let ids = ["v2", "v3", "v4", "v5"]
        for id in ids { _ = try a.put("s", id, value: id) }
        try promote(b, from: a)
        try TestDelivery.all(from: b, to: a)
        #expect(
            try a.store.replicas.rejoinPlan("b", keepingHistory: true).secrets.flatMap(\.undeliveredVersions).map(
                \.rawValue)
                == ids)
    }
}

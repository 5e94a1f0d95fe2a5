import Testing

@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Standby rules beside a detached primary")
struct DetachedPrimaryTests {
    let a: RegionFixture
    let b: RegionFixture
    let c: RegionFixture

    init() throws {
        (a, b, c) = try (RegionFixture("a"), RegionFixture("b"), RegionFixture("c"))
        try a.addStandbys(b, c)
    }

    @Test("a rule keeps an item whose detached replica is sent back and refused", arguments: ItemKind.allCases)
    func keepsRefusingItem(kind: ItemKind) throws {
        try a.write(kind, "one")
        if kind == .secret { try a.apply(.addReplicas(.of(kind.name), ReplicaRequest([.init(region: "b")]))) }
        try a.deliver(to: b)
        try b.detach(kind)
        if kind == .secret {
            try b.apply(.addReplicas(.of(kind.name), ReplicaRequest([.init(region: "a")])))
        } else {
            try b.fixture.apply(.standby(.addRules(region: "a", [StandbyRule(prefix: "")])))
        }
        for _ in 0..<2 {
            try b.deliver(to: a)
            try a.deliver(to: b)
        }
        for (one, other) in [(a, b), (b, a)] {
            #expect(try one.item(kind)?.replica(in: other.region)?.status == .failed(.nameTaken))
            #expect(try one.store.replicas.backlog(of: other.region).count == 0)
        }
    }

    /// Lets `b` take over from `a`, which then declines to follow, and keeps `c` as its standby.
    private func detachFormerPrimary(_ kind: ItemKind) throws {
        try a.write(kind, "one")
        try a.deliver(to: b, c)
        try b.takeOver(kind, from: a)
        try b.deliver(to: a)
        try a.detach(kind)
        for _ in 0..<2 { try a.deliver(to: b, c) }
        try #require(try a.item(kind)?.replica(in: "c")?.status == .inSync)
    }

    private func deliverWithRetries(_ kind: ItemKind, to regions: [RegionFixture]) throws {
        let number = try #require(try a.item(kind)).number
        for region in regions {
            try a.deliver(to: region)
            try a.fixture.apply(.standby(.retry(region: "c", resourceNumbers: [number])))
        }
    }

    @Test("a replica returns after a late deletion by its primary's former rival", arguments: ItemKind.allCases)
    func survivesLateDeletion(kind: ItemKind) throws {
        try detachFormerPrimary(kind)
        try b.delete(kind)
        try b.deliver(to: c)
        try c.deliver(to: a)
        try deliverWithRetries(kind, to: [c, b, c, c])
        #expect(try c.item(kind)?.values == ["one"] && a.item(kind)?.replica(in: "c")?.status == .inSync)
    }

    @Test("a detached primary does not bring back what its own successor has deleted", arguments: ItemKind.allCases)
    func respectsSuccessorsDeletion(kind: ItemKind) throws {
        try detachFormerPrimary(kind)
        try b.delete(kind)
        try b.deliver(to: a, c)
        try a.write(kind, "two")
        try deliverWithRetries(kind, to: [c, b, b, c, c, c])
        try #require(try [b, c].allSatisfy { try $0.item(kind)?.origin?.region == "a" })

        try b.takeOver(kind, from: a)
        try b.delete(kind)
        try b.deliver(to: c)
        try c.deliver(to: a)
        try deliverWithRetries(kind, to: [c, c, c, b, c])
        #expect(try c.item(kind) == nil && a.item(kind)?.replication?.successor?.region == "b")
    }
}

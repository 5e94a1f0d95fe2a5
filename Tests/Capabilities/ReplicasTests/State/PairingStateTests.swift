import Testing

import struct Raft.NodeID

@testable import Crypto

@testable import Replicas

@testable import State
@testable import StateSupport

@Suite("Region pairing in the state")
struct PairingStateTests {
    let place: RegionFixture
    let other: RegionFixture

    init() throws {
        place = try RegionFixture("eu-north-1")
        other = try RegionFixture("us-east-1")
    }

    private func token(_ text: String) throws {
        try place.apply(.createToken(key: .of(text), expiresAt: place.fixture.now.adding(milliseconds: 60_000)))
    }

    @Test("a token pairs one cluster, which may retry")
    func token() throws {
        try token("t")
        #expect(try place.apply(.pair(other.regionInfo, token: .of("unknown"))) == .failed(.region(.tokenUnknown)))
        for _ in 0..<2 { #expect(try place.apply(.pair(other.regionInfo, token: .of("t"))) == .done) }
        #expect(try place.store.replicas.regions().map(\.region) == [other.regionInfo])
        var third = other.regionInfo
        third.name = "ap-south-1"
        third.clusterID = "third"
        #expect(try place.apply(.pair(third, token: .of("t"))) == .failed(.region(.tokenUsed)))
        #expect(try place.apply(.removeRegion(region: other.region)) == .done)
        #expect(
            try place.apply(.pair(other.regionInfo, token: .of("t"))) == .failed(.region(.tokenUsed)),
            "it was removed since")
        try token("late")
        place.fixture.now = place.fixture.now.adding(milliseconds: 60_000)
        #expect(try place.apply(.pair(other.regionInfo, token: .of("late"))) == .failed(.region(.tokenExpired)))
    }

    @Test("a cluster cannot replace a paired region or the local one")
    func conflicts() throws {
        #expect(try place.apply(.pair(other.regionInfo, token: nil)) == .done)
        var moved = other.regionInfo
        moved.endpoints = [.of("elsewhere.example:1")]
        #expect(try place.apply(.pair(moved, token: nil)) == .done)
        #expect(try place.store.replicas.region(other.region)?.region == moved)
        for change in [\Region.clusterID, \.caPEM, \.name] {
            var impostor = other.regionInfo
            impostor[keyPath: change] = "impostor"
            try token("for \(change)")
            for token in [nil, Digest.of("for \(change)")] {
                #expect(try place.apply(.pair(impostor, token: token)) == .failed(.region(.regionTaken(other.region))))
            }
        }
        #expect(try place.apply(.pair(place.regionInfo, token: nil)) == .failed(.region(.ownRegion)))
        #expect(try place.apply(.setPaused(true, region: other.region)) == .done)
        #expect(try place.store.replicas.region(other.region)?.isPaused == true)
        for command in [
            RegionCommand.setPaused(true, region: "none"), .removeRegion(region: "none"), .beginSession(from: "none"),
        ] {
            #expect(try place.apply(command) == .failed(.region(.regionNotFound("none"))))
        }
    }

    @Test("a region's members are those of its latest report, plus nodes that joined since")
    func members() throws {
        try place.apply(.pair(other.regionInfo, token: nil))
        func report(_ active: [UInt64], removedAt: Int64) throws -> [UInt64]? {
            let members = RegionMembership(
                activeNodeIDs: active.map(NodeID.init), lastRemovalAt: Timestamp(millisecondsSince1970: removedAt))
            #expect(try place.apply(.setMembers(members, region: other.region)) == .done)
            return try place.store.replicas.region(other.region)?.members.activeNodeIDs.map(\.raw)
        }
        #expect(try report([1, 2], removedAt: 0) == [1, 2])
        #expect(try report([1, 2, 3], removedAt: 0) == [1, 2, 3])
        #expect(try report([1, 3], removedAt: 5_000) == [1, 3])
        #expect(try report([1, 2, 3], removedAt: 0) == [1, 3], "it is behind, or was removed")
        let members = try #require(try place.store.replicas.region(other.region)).members
        #expect(
            members.isCurrentNode(NodeID(1), issuedAt: 0) && !members.isCurrentNode(NodeID(2), issuedAt: 4)
                && members.isCurrentNode(NodeID(4), issuedAt: 5))
    }

    @Test("old tokens make room for new ones")
    func tokens() throws {
        for number in 0..<64 { try token("\(number)") }
        #expect(
            try place.apply(.createToken(key: .of("more"), expiresAt: place.fixture.now))
                == .failed(.region(.tooManyTokens)))
        #expect(try place.store.replicas.regionTokenKeys().count == 64)
        place.fixture.now = place.fixture.now.adding(days: 60)
        try token("more")
        #expect(try place.store.replicas.regionTokenKeys() == [.of("more")])
    }
}

import CommandLine
import Regions
import ClusterIdentity
import Keyring
import NIOCore
import NIOPosix
import PeerLinks
import Testing

import struct Raft.NodeID

@testable import Standby
@testable import RegionLinks
@testable import Crypto

@testable import Encodings

@testable import Replicas

@testable import State

@testable import TLS

@Suite("Pairing two regions over TLS on loopback", .timeLimit(.minutes(3)))
struct PairingTests {
    /// Runs `body` with two unpaired regions.
    private func withRegions(_ body: (_ here: TestRegion, _ there: TestRegion) async throws -> Void) async throws {
        let here = try await TestRegion("us-east-1")
        let there = try await TestRegion("eu-west-1")
        let result: Result<Void, any Error>
        do { result = .success(try await body(here, there)) } catch { result = .failure(error) }
        await here.stop()
        await there.stop()
        try result.get()
    }

    /// Returns the message that `body` fails with, or nil if it succeeds.
    private func refusal(_ body: () async throws -> Void) async throws -> String? {
        do {
            try await body()
            return nil
        } catch let failure as CommandFailure {
            return failure.description
        }
    }

    @Test("each region learns the other's cluster, CA and addresses, and the link works")
    func successfulPairing() async throws {
        try await withRegions { here, there in
            try await here.add(there, try await there.token())
            let known = try #require(try here.store.replicas.region("eu-west-1"))
            let knownThere = try #require(try there.store.replicas.region("us-east-1"))
            #expect(try known.region == there.home.regionInfo() && knownThere.region == here.home.regionInfo())
            #expect(try await here.admin.list().map(\.problem) == [nil])
            #expect(try await there.admin.list().map(\.problem) == [nil])
        }
    }

    @Test("a region can retry with the same token, but a third region cannot use it")
    func usedToken() async throws {
        try await withRegions { here, there in
            let token = try await there.token()
            try await here.add(there, token)
            try await here.add(there, token)
            let third = try await TestRegion("ap-south-1")
            #expect(
                try await refusal { try await third.add(there, token) }?.contains(
                    "the token is unknown, expired or used up") == true)
            #expect(
                try there.store.replicas.regions().map(\.region.name) == ["us-east-1"]
                    && third.store.replicas.regions().isEmpty)
            await third.stop()
        }
    }

    @Test("an unknown or expired token is refused")
    func badTokens() async throws {
        try await withRegions { here, there in
            let authority = try Certificate(pem: try #require(try there.home.regionInfo()).caPEM)
            let tokens = [RegionToken.make(ca: authority), try await there.token(seconds: -1)]
            for token in tokens {
                #expect(
                    try await refusal { try await here.add(there, token) }?.contains(
                        "the token is unknown, expired or used up") == true)
            }
            #expect(try here.store.replicas.regions().isEmpty && there.store.replicas.regions().isEmpty)
        }
    }

    @Test("nothing is sent to a cluster whose CA does not match the token")
    func otherAuthority() async throws {
        try await withRegions { here, there in
            let third = try await TestRegion("ap-south-1")
            let token = try await there.token()
            #expect(
                try await refusal { try await here.add(third, token) }?.hasSuffix("belongs to another cluster") == true)
            #expect(try third.store.replicas.regions().isEmpty)
            await third.stop()
        }
    }

    @Test("invalid or conflicting region names are refused with a reason")
    func names() async throws {
        try await withRegions { here, there in
            let token = try await there.token()
            func add(_ name: String) async throws {
                try await here.admin.add(
                    name, endpoints: [there.address], ownEndpoints: nil, token: (token.key, token.caDigest))
            }
            #expect(try await refusal { try await add("us-east-1") }?.contains("own region") == true)
            #expect(
                try await refusal { try await add("eu-west-2") }?.contains(
                    "serves another region than the one that you named") == true)
            let long = String(repeating: "a", count: 129)
            #expect(try await refusal { try await add(long) }?.contains("invalid region name") == true)
            #expect(try await refusal { try await here.admin.remove(long) }?.contains("invalid region name") == true)
            #expect(
                try await refusal { try await here.admin.setPaused(true, long) }?.contains("invalid region name")
                    == true)
            let many = Array(repeating: there.address, count: 65)
            #expect(
                try await refusal {
                    try await here.admin.add(
                        "eu-west-1", endpoints: many, ownEndpoints: nil, token: (token.key, token.caDigest))
                }?.contains("64 addresses") == true)
            let twin = try await TestRegion("eu-west-1")
            try await here.add(there, token)
            #expect(
                try await refusal { try await here.add(twin, try await twin.token()) }?.contains(
                    "remove that one first") == true)
            #expect(try here.store.replicas.region("eu-west-1")?.region == there.home.regionInfo())
            await twin.stop()
        }
    }

    @Test("a paired region's certificate opens the region link, but not the peer link")
    func onlyRegions() async throws {
        try await withRegions { here, there in
            try await here.add(there, try await there.token())
            let credential = try await here.home.credential()
            let authority = try #require(try there.home.regionInfo()).caPEM
            func greet(as name: String) async throws {
                let link = try await RegionLink.open(
                    to: there.address, frameBytesMax: 1_024, on: MultiThreadedEventLoopGroup.singleton
                ) {
                    () throws(TLSError) in
                    try TLSContext.peer(credential: credential, trusting: authority, applicationProtocol: name) { _ in
                        true
                    }.makeSessionToAnyPeer()
                }
                _ = try await link.greet(
                    with: GreetingRequest(members: RegionMembership(), level: .newest, introduction: .sample))
            }
            try await greet(as: RegionProtocol.link)
            await #expect(throws: RegionLinkFailure.notPaired) { try await greet(as: WireFormat.applicationProtocol) }
        }
    }

    @Test("a caller with a valid token cannot replace another region")
    func impostor() async throws {
        try await withRegions { here, there in
            try await here.add(there, try await there.token())
            let third = try await TestRegion("ap-south-1")
            let token = try await there.token()
            var card = try #require(try third.home.regionInfo())
            for (name, clusterID) in [
                ("us-east-1", here.store.keyring.clusterID), ("us-east-1", card.clusterID),
                ("sa-east-1", here.store.keyring.clusterID),
            ] {
                card.name = name
                card.clusterID = clusterID
                let pairing = PairingClient(
                    region: "eu-west-1", tokenKey: token.key, caDigest: token.caDigest, localRegion: card,
                    group: MultiThreadedEventLoopGroup.singleton)
                #expect(
                    try await refusal { _ = try await pairing.pair([there.address]) }?.contains(
                        "remove that one there first") == true)
            }
            #expect(try there.store.replicas.regions().map(\.region) == [here.home.regionInfo()])
            await third.stop()
        }
    }

    @Test("a region that can be dialled may not fetch")
    func fetching() async throws {
        try await withRegions { here, there in
            try await here.add(there, try await there.token())
            let region = try #require(try here.store.replicas.region("eu-west-1")).region
            let link = try await RegionDialer(
                localCluster: here.home, region: region, group: MultiThreadedEventLoopGroup.singleton
            ).connect().link
            for kind in [RegionFrameKind.openSession, .fetch] {
                await #expect(throws: RegionRefusal.malformed) {
                    try await link.send(kind, SessionStart(number: 1, historyID: 1).body, expecting: .fetched) { _ in }
                }
            }
        }
    }

    @Test("a region advertises only the addresses given at pairing")
    func ownEndpoints() async throws {
        try await withRegions { here, there in
            let given = [try #require(NodeAddress(host: "localhost", port: here.address.port))]
            let token = try await there.token()
            try await here.admin.add(
                there.name, endpoints: [there.address], ownEndpoints: given, token: (token.key, token.caDigest))
            let region = try #require(try there.store.replicas.region(here.name)).region
            #expect(region.endpoints == given)
            let caller = RegionDialer(
                localCluster: there.home, region: region, group: MultiThreadedEventLoopGroup.singleton)
            #expect(try await caller.connect().greeting.endpoints == given)
        }
    }

    @Test("a removed node is refused once the other region learns of the removal")
    func removedNode() async throws {
        try await withRegions { here, there in
            try await here.add(there, try await there.token())
            let region = try #require(try here.store.replicas.region(there.name)).region
            func call(as home: LocalClusterContext) async throws {
                _ = try await RegionDialer(
                    localCluster: home, region: region, group: MultiThreadedEventLoopGroup.singleton
                )
                .connect()
            }
            let key = try PrivateKey.generateP256()
            let hash = SHA256.hash("token".utf8.span.bytes)
            try await here.propose(
                .cluster(.createJoinToken(hash: hash, expiresAt: TestRegion.now.adding(milliseconds: 60_000))))
            let node = NewNode(
                peerAddress: here.address, apiAddress: here.address, publicKey: try key.publicKeySHA256(),
                version: "test")
            #expect(try await here.propose(.cluster(.admitNode(tokenHash: hash, node))) == .node(NodeID(2)))
            let identity = try NodeIdentity(
                first: NodeID(2), key: key, of: try #require(try here.store.clusterRecord()),
                keyring: here.store.keyring,
                now: TestRegion.now.millisecondsSince1970 / 1_000 - 60)
            let second = LocalClusterContext(
                here.secrets, channelTypes: StandbyRegistry.channelTypes, clock: { TestRegion.now }
            ) { identity.credential }
            try await call(as: second)
            try await here.propose(.cluster(.removeNode(NodeID(2))))
            try await call(as: here.home)
            #expect(
                try there.store.replicas.region(here.name)?.members
                    == here.home.membership(for: try #require(try here.store.replicas.region(there.name))))
            await #expect(throws: RegionLinkFailure.self) { try await call(as: second) }
            try await call(as: here.home)

            // A removed node is not dialled either: this region now considers the other region's only node removed.
            let others = RegionMembership(
                activeNodeIDs: [NodeID(2)], lastRemovalAt: TestRegion.now.adding(milliseconds: 60_000))
            try await here.propose(.region(.setMembers(others, region: there.name)))
            await #expect(throws: RegionLinkFailure.wrongCluster) { try await call(as: here.home) }
            // Pairing again restores access.
            try await here.add(there, try await there.token())
            try await call(as: here.home)
        }
    }

    @Test("a removed region is refused, with its certificate or its old token")
    func removed() async throws {
        try await withRegions { here, there in
            let token = try await there.token()
            try await here.add(there, token)
            let caller = RegionDialer(
                localCluster: here.home, region: try #require(try here.store.replicas.region("eu-west-1")).region,
                group: MultiThreadedEventLoopGroup.singleton)
            let link = try await caller.connect().link
            try await there.admin.remove("us-east-1")
            // The existing link closes on the next request, and new links are refused.
            await #expect(throws: RegionLinkFailure.self) {
                try await link.greet(
                    with: GreetingRequest(members: RegionMembership(), level: .newest, introduction: .sample))
            }
            await #expect(throws: RegionLinkFailure.notPaired) { try await caller.connect() }
            #expect(try await refusal { try await here.add(there, token) }?.contains("used up") == true)
            #expect(
                try await here.admin.list().map(\.problem) == [
                    "does not know this cluster, or no longer; pair the two again"
                ])
            #expect(
                try await refusal { try await there.admin.remove("us-east-1") }?.contains(
                    "no region 'us-east-1' is paired") == true)
        }
    }
}

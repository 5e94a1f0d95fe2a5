import CommandLine
import MemoryLog
import NIOCore
import NIOPosix
import Testing

@testable import ClusterIdentity
@testable import Crypto
@testable import Encodings
@testable import Operator
@testable import RegionLinks
@testable import Regions
@testable import Replicas
@testable import Secrets
@testable import Standby
@testable import State

@Suite("A region below the oldest served level", .timeLimit(.minutes(3)))
struct LowLevelRegionTests {
    private let group = MultiThreadedEventLoopGroup.singleton

    private func withRegions(_ body: (_ new: TestRegion, _ old: TestRegion) async throws -> Void) async throws {
        let new = try await TestRegion("us-east-1")
        let old = try await TestRegion("eu-west-1", level: .v0_12)
        let result: Result<Void, any Error>
        do { result = .success(try await body(new, old)) } catch { result = .failure(error) }
        await new.stop()
        await old.stop()
        try result.get()
    }

    /// Stores the pairing as it was before `new` was upgraded.
    ///
    /// - Returns: What `new` has stored about `old`.
    @discardableResult
    private func pair(_ new: TestRegion, _ old: TestRegion) async throws -> RegionRecord {
        for (one, other) in [(new, old), (old, new)] {
            let info = try #require(try other.home.regionInfo())
            try await one.propose(.region(.pair(info, token: nil)))
        }
        try await new.propose(.region(.setLevel(.v0_12, region: old.name)))
        return try #require(try new.store.replicas.region(old.name))
    }

    private func reportsUpgrade(_ region: TestRegion, _ tracker: RegionContactTracker) throws -> Bool {
        try ReplicaFindings(store: region.store, contactTracker: tracker).findings(at: TestRegion.now).contains {
            $0.code == "region-unreachable" && $0.text.contains("Replication waits until it is upgraded")
        }
    }

    @Test("is not paired")
    func pairing() async throws {
        try await withRegions { new, old in
            let token = try await old.token()
            let failure = await #expect(throws: CommandFailure.self) { try await new.add(old, token) }
            #expect(failure?.description.contains("replication waits until it is upgraded") == true)
            #expect(try new.store.replicas.regions().isEmpty)
        }
    }

    @Test("gets nothing and confirms nothing until it is upgraded")
    func outbound() async throws {
        try await withRegions { new, old in
            let record = try await pair(new, old)
            let secret = SecretReference(name: try #require(SecretName("s")), suffix: try #require(ARNSuffix("AbCdEf")))
            try await new.write("one", to: secret)
            try await new.propose(.region(.addReplicas(secret, ReplicaRequest([.init(region: old.name)]))))
            let replicator = RegionReplicator(new.home, group: group)
            let leader = Task { await replicator.run(with: new.home.handle) }

            await eventually("a finding asks for the upgrade") { try reportsUpgrade(new, replicator.contactTracker) }
            #expect(try old.store.replicas.region(new.name)?.session == 0)
            #expect(try new.store.replicas.backlog(of: old.name).count == 1)
            let differences = try await new.home.compare(with: old.name, for: .verification, stallTimeout: .seconds(1))
            #expect(differences == nil)
            #expect(try new.store.switchOver.comparisonBlocker(ofSwitchOverTo: old.name) != nil)
            let isAlive = try await IncumbentProbe(localCluster: new.home, record: record, group: group).isAnswered()
            #expect(isAlive, "no successor may take its place")

            old.log.raise(to: .oldestServed)
            await eventually("the value has arrived") { try old.read(secret) == "one" }
            #expect(try new.store.replicas.isUpgraded(region: old.name))
            leader.cancel()
            await leader.value
        }
    }

    @Test("is refused when it dials, and then can neither deliver nor fetch")
    func inbound() async throws {
        try await withRegions { new, old in
            try await pair(new, old)
            try await new.propose(.region(.setEndpoints([], region: old.name)))
            try await new.propose(Command(SuccessionCommand.setChallenged(region: old.name, true)))
            let certificate = try Certificate(pem: await old.home.credential().certificatePEM)
            let link = InboundRegionConnection(certificate, of: new.home)
            let greeting = try old.home.greetingRequest(to: try #require(try old.store.replicas.region(new.name)))
            func refusal(of request: RegionFrame) async throws -> RegionRefusal? {
                guard let answer = await link.answer(request), answer.kind == .refusal else { return nil }
                return try RegionRefusal(decoding: answer.body)
            }
            let session = SessionStart(number: 1, historyID: 1).body

            #expect(try await refusal(of: RegionFrame(kind: .greet, body: greeting.body)) == .levelTooLow)
            #expect(try await refusal(of: RegionFrame(kind: .beginSession, body: session)) == .unavailable)
            #expect(try await refusal(of: RegionFrame(kind: .openSession, body: session)) == .sessionEnded)
            #expect(try !new.store.replicas.succession(ofRegion: old.name).isChallenged, "it counts as alive")
            #expect(try reportsUpgrade(new, RegionContactTracker()))
        }
    }
}

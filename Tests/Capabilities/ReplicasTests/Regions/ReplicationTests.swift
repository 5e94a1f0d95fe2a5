@testable import Regions
import CommandLine
import Keyring
import MemoryLog
import Requests
import Testing

import struct Raft.NodeID

@testable import RegionLinks
@testable import Crypto

@testable import Encodings

@testable import Replicas

@testable import Secrets

@testable import State

@Suite("Replicating secrets between two paired regions", .timeLimit(.minutes(3)))
struct ReplicationTests {
    private let secret: SecretReference

    init() throws {
        secret = SecretReference(name: try #require(SecretName("app/db")), suffix: try #require(ARNSuffix("AbCdEf")))
    }

    /// Runs `body` with two paired regions. Each region's leader task starts after `before` returns.
    private func withPair(
        canBeDialled: Bool = true, before: (_ here: TestRegion, _ there: TestRegion) async throws -> Void = { _, _ in },
        _ body: (_ here: TestRegion, _ there: TestRegion) async throws -> Void
    ) async throws {
        let here = try await TestRegion("us-east-1")
        let there = try await TestRegion("eu-west-1")
        try await here.add(there, try await there.token(), canBeDialled: canBeDialled)
        try await before(here, there)
        let leaders = [here, there].map { region in Task { await region.lead() } }
        let result: Result<Void, any Error>
        do { result = .success(try await body(here, there)) } catch { result = .failure(error) }
        for leader in leaders {
            leader.cancel()
            await leader.value
        }
        await here.stop()
        await there.stop()
        try result.get()
    }

    private func replicate(_ secret: SecretReference, from region: TestRegion, to other: TestRegion) async throws {
        try await region.propose(
            .region(.addReplicas(secret, ReplicaRequest([ReplicaRequest.Target(region: other.name)]))))
    }

    @Test("successive writes in one region can be read in the other", arguments: [true, false])
    func successiveWrites(canBeDialled: Bool) async throws {
        try await withPair(canBeDialled: canBeDialled) { here, there in
            try await here.write("first", to: secret)
            try await replicate(secret, from: here, to: there)
            await eventually("the first value is there") { try there.read(secret) == "first" }
            try await here.write("second", to: secret)
            await eventually("the second value is there") { try there.read(secret) == "second" }
            await eventually("nothing waits") { try here.store.replicas.backlog(of: there.name).count == 0 }
            await #expect(throws: StoreFailure.region(.isReplica)) { try await there.write("third", to: secret) }
        }
    }

    /// If `canBeDialled` is false, `there` cannot dial `here`, so `here` fetches instead.
    @Test("replicas go in both directions", arguments: [true, false])
    func bothDirections(canBeDialled: Bool) async throws {
        try await withPair(canBeDialled: canBeDialled) { here, there in
            try await there.write("from there", to: secret)
            try await replicate(secret, from: there, to: here)
            await eventually("the value is here") { try here.read(secret) == "from there" }
            await eventually("nothing waits") { try there.store.replicas.backlog(of: here.name).count == 0 }
        }
    }

    @Test("an interrupted rejoin says how far it got", arguments: [ProposalFailure.unavailable, .outcomeUnknown])
    func interruptedRejoin(failure: ProposalFailure) async {
        let count = failure == .outcomeUnknown ? "at least 512" : "512"
        let expected = CommandFailure(
            "\(count) of 600 secrets and parameters have rejoined; "
                + "run the command again for a new plan (\(failure))")
        await #expect(throws: expected) {
            try await RegionHandler.rejoinRemainingResources(Array(1...600)) { batch in
                if batch.contains(600) { throw failure }
            }
        }
    }

    @Test("fetched changes are proposed through the leader's term-scoped log")
    func fetchedAsLeader() async throws {
        try await withPair(canBeDialled: false) { here, there in
            try await there.write("from there", to: secret)
            try await replicate(secret, from: there, to: here)
            await eventually("the value is here") { try here.read(secret) == "from there" }
            #expect(here.leaderLog.commands.contains(.region(.beginSession(from: there.name))))
            #expect(
                here.leaderLog.commands.contains {
                    if case .deliver? = $0.value as? RegionCommand { true } else { false }
                })
        }
    }

    @Test("replica reads are reported to the primary", arguments: [true, false])
    func reads(canBeDialled: Bool) async throws {
        try await withPair(canBeDialled: canBeDialled) { here, there in
            try await here.write("first", to: secret)
            try await replicate(secret, from: here, to: there)
            await eventually("the value is there") { try there.record(secret) != nil }
            let day = TestRegion.now.day
            try await there.recordRead(of: secret, on: day)
            await eventually("the primary knows the day") {
                try here.record(secret)?.replication?.replicas.first?.lastAccessedDay == day
            }
        }
    }

    @Test("changes queue while a region is paused, and are delivered when it resumes")
    func paused() async throws {
        try await withPair { here, there in
            try await here.write("first", to: secret)
            try await replicate(secret, from: here, to: there)
            // A write may be acknowledged before it is visible to readers.
            await eventually("the first value is there") { try there.read(secret) == "first" }
            await eventually("nothing waits") { try here.store.replicas.backlog(of: there.name).count == 0 }
            try await here.admin.setPaused(true, there.name)
            try await here.write("second", to: secret)
            let overview = try #require(try await here.admin.list().first)
            #expect(overview.record.isPaused && overview.lag.changeCount == 1 && overview.problem == nil)
            #expect(try there.read(secret) == "first")
            try await here.admin.setPaused(false, there.name)
            await eventually("the second value is there") { try there.read(secret) == "second" }
        }
    }

    @Test("replicas of a lost region are promoted together, and ignore its later deliveries")
    func lost() async throws {
        try await withPair { here, there in
            try await here.write("first", to: secret)
            try await replicate(secret, from: here, to: there)
            await eventually("the value is there") { try there.read(secret) == "first" }
            try await here.admin.setPaused(true, there.name)
            try await here.write("never arrives", to: secret)
            #expect(try await there.admin.promotionPlan(from: here.name).replicas.count == 1)
            #expect(try await there.admin.promote(from: here.name).replicas.count == 1)
            try await there.write("goes its own way", to: secret)
            try await here.admin.setPaused(false, there.name)
            await eventually("the former primary knows") { try here.store.replicas.backlog(of: there.name).count == 0 }
            #expect(try here.read(secret) == "never arrives" && there.read(secret) == "goes its own way")
            #expect(try await there.admin.promotionPlan(from: here.name).replicas.isEmpty)
        }
    }

    @Test("one region's keys cannot decrypt the other's data at rest", arguments: [true, false])
    func atRest(canBeDialled: Bool) async throws {
        try await withPair(
            canBeDialled: canBeDialled,
            before: { here, there in
                try await there.admin.shareAccounts(with: here.name)
                try await here.admin.followAccounts(of: there.name)
            }
        ) { here, there in
            let account = try #require(TestRegion.account)
            let wrapped = there.store.keyring.wrapCredential(
                .random(count: 40), accessKeyID: "A", account: account.description)
            try await there.propose(.putAccessKey(PutAccessKey(id: "A", wrappedSecret: wrapped, isActive: true)))
            try await there.write("value", to: secret)
            try await replicate(secret, from: there, to: here)
            await eventually("value and key are here") {
                try here.read(secret) == "value" && here.store.accessKey("A") != nil
            }
            for holder in [here, there] {
                let stored = try holder.store.secrets.value(
                    at: SecretAddress(key: SecretKey(account: account, name: secret.name)), VersionSelector()
                ).get()
                let key = try #require(try holder.store.accessKey("A")).wrappedSecret
                for opener in [here, there] {
                    let keyring = opener.store.keyring
                    let value = try? keyring.decrypt(stored.value, for: stored.version.context)
                    let secretAccessKey = try? keyring.unwrapCredential(
                        key.span.bytes, accessKeyID: "A", account: account.description)
                    #expect((value != nil) == (opener === holder) && (secretAccessKey != nil) == (opener === holder))
                }
            }
        }
    }

    @Test("a region reports its nodes' current addresses, and configured ones are kept")
    func addresses() async throws {
        func nameOfAddress(_ region: TestRegion) throws -> NodeAddress {
            try #require(NodeAddress(host: "localhost", port: region.address.port))
        }
        try await withPair(before: { _, there in
            try await there.propose(
                .cluster(.updateNode(UpdateNode(id: NodeID(1), peerAddress: try nameOfAddress(there)))))
        }) { here, there in
            let expected = [there.address, try nameOfAddress(there)]
            await eventually("both addresses are known") {
                try here.store.replicas.region(there.name)?.region.endpoints == expected
            }
        }
    }

    @Test("a working address is kept while a region reports only a wrong one")
    func wrongAddress() async throws {
        try await withPair { here, there in
            // The listener of `there` fails verification as a node of `here`.
            let wrongAddress = there.address
            try await here.propose(.cluster(.updateNode(UpdateNode(id: NodeID(1), peerAddress: wrongAddress))))
            await eventually("both addresses are known") {
                try there.store.replicas.region(here.name)?.region.endpoints == [wrongAddress, here.address]
            }
            try await here.propose(.cluster(.updateNode(UpdateNode(id: NodeID(1), peerAddress: here.address))))
            await eventually("the wrong address is dropped") {
                try there.store.replicas.region(here.name)?.region.endpoints == [here.address]
            }
        }
    }

    @Test("a new leader's session fences off the previous leader's deliveries")
    func leaders() async throws {
        try await withPair { here, there in
            let old = try await there.home.beginSession(from: here.name)
            let new = try await there.home.beginSession(from: here.name)
            await #expect(throws: RegionRefusal.sessionEnded) {
                try await there.home.receive([].encode(), from: here.name, session: old.number)
            }
            #expect(try await there.home.receive([].encode(), from: here.name, session: new.number) == [])
            // The real leader starts a new session.
            try await here.write("first", to: secret)
            try await replicate(secret, from: here, to: there)
            await eventually("the value is there") { try there.read(secret) == "first" }
        }
    }
}

/// Polls until `condition` holds. Records an issue after a timeout that is long enough for slow machines.
func eventually(
    _ what: Comment, sourceLocation: SourceLocation = #_sourceLocation, _ condition: () async throws -> Bool
) async {
    let deadline = ContinuousClock.now + .seconds(120)
    while await (try? condition()) != true {
        guard ContinuousClock.now < deadline else {
            Issue.record(what, sourceLocation: sourceLocation)
            return
        }
        // This is only the polling interval; no assertion depends on it.
        try? await Task.sleep(for: .milliseconds(2))
    }
}

import MemoryLog
import Testing

@testable import RegionLinks
@testable import Regions
@testable import Replicas
@testable import Secrets
@testable import State

@Suite("A rejoin before the new primary has reconnected", .timeLimit(.minutes(3)))
struct EarlyRejoinTests {
    @Test
    func includesTheAccounts() async throws {
        let former = try await TestRegion("us-east-1")
        let survivor = try await TestRegion("eu-west-1")
        try await former.add(survivor, try await survivor.token())
        try await former.admin.shareAccounts(with: survivor.name)
        try await survivor.admin.followAccounts(of: former.name)
        try await withThrowingTaskGroup(of: Void.self) { leaders in
            defer { leaders.cancelAll() }
            leaders.addTask { await former.lead() }
            let secret = SecretReference(name: try #require(SecretName("a")), suffix: try #require(ARNSuffix("AbCdEf")))
            try await former.write("first", to: secret)
            try await former.propose(.region(.addReplicas(secret, ReplicaRequest([.init(region: survivor.name)]))))
            await eventually("the replica exists") { try survivor.read(secret) == "first" }

            // The survivor dials nobody yet, so only the former primary's own delivery reveals the takeover.
            _ = try await survivor.admin.promote(from: former.name)
            _ = try? await former.write("second", to: secret)
            await eventually("the secret is taken over") { try !former.store.replicas.takenOverCountByRegion().isEmpty }
            #expect(try former.store.sharedAccounts.home()?.region == former.name)

            async let rejoin = former.admin.rejoin(survivor.name)
            // Takes as long as a rejoin that does not wait.
            _ = try await former.home.compare(with: survivor.name, for: .verification)
            leaders.addTask { await survivor.lead() }
            _ = try await rejoin
            let home = try #require(try former.store.sharedAccounts.home())
            #expect(home.region == survivor.name && !home.isTakenOver)
        }
        await former.stop()
        await survivor.stop()
    }
}

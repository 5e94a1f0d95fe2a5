import ByteCodec
import Keyring
import LMDB
import MemoryLog
import Testing

@testable import Crypto
@testable import RegionLinks
@testable import Regions
@testable import Replicas
@testable import Secrets
@testable import State

@Suite("Comparing two paired regions", .timeLimit(.minutes(3)))
struct RegionComparisonTests {
    /// A change that reaches a replica without its primary's knowledge.
    enum Drift: CaseIterable, Sendable {
        case removal, description, olderValue, tags, policy, type, deletion

        /// Nil if it is repaired without a question.
        var effect: Difference.Effect? {
            switch self {
            case .removal, .description, .olderValue: nil
            case .tags, .policy, .type: .accessMayWiden
            case .deletion: .deletionReverted
            }
        }
    }

    private func reference(_ name: String) throws -> SecretReference {
        SecretReference(name: try #require(SecretName(name)), suffix: try #require(ARNSuffix("AbCdEf")))
    }

    private func withPair(
        primaryDials: Bool = true, _ body: (_ primary: TestRegion, _ standby: TestRegion) async throws -> Void
    ) async throws {
        let primary = try await TestRegion("us-east-1")
        let standby = try await TestRegion("eu-west-1")
        let (dialer, listener) = primaryDials ? (primary, standby) : (standby, primary)
        try await dialer.add(listener, try await listener.token(), canBeDialled: false)
        let leaders = [primary, standby].map { region in Task { await region.lead() } }
        let result: Result<Void, any Error>
        do { result = .success(try await body(primary, standby)) } catch { result = .failure(error) }
        for leader in leaders {
            leader.cancel()
            await leader.value
        }
        await primary.stop()
        await standby.stop()
        try result.get()
    }

    private func create(_ secret: SecretReference, in primary: TestRegion) async throws {
        try await primary.write("first", to: secret)
        try await primary.write("second", to: secret)
        try await primary.propose(.region(.addReplicas(secret, ReplicaRequest([.init(region: "eu-west-1")]))))
    }

    private func drain(_ primary: TestRegion) async {
        await eventually("nothing waits") { try primary.store.replicas.backlog(of: "eu-west-1").count == 0 }
    }

    private func summary(_ secret: SecretReference, in region: TestRegion) async throws -> [String: [UInt8]]? {
        try await region.home.handle.catchUp()
        guard let record = try region.record(secret) else { return nil }
        return try region.store.environment.read { txn in
            try region.store.comparisons.summary(of: record, withHistory: false, in: txn).attributes
        }
    }

    private func apply(_ drift: Drift, to secret: SecretReference, in standby: TestRegion) async throws {
        try await standby.home.handle.catchUp()
        let record = try #require(try standby.record(secret))
        var content = try standby.store.environment.read { txn in
            var content = try standby.store.replicas.copyContent(of: record, in: txn) { _ in false }
            if case .replica(let origin)? = try standby.store.replicas.replication(of: record.number, in: txn) {
                content.requestIndex = origin.requestIndex
            }
            return content
        }
        switch drift {
        case .removal: break
        case .description: content.description = "drifted"
        case .olderValue:
            content.versions.removeLast()
            content.versions[0].labels = [.current]
        case .tags: content.tags = [.init(key: TagKey("team"), value: "none")]
        case .policy: content.policy = "{}"
        case .type: content.type = "partner"
        case .deletion: content.deletion = .init(requestedAt: TestRegion.now, date: TestRegion.now.adding(days: 7))
        }
        let copy = SecretCopy(
            account: record.account, secret: secret, change: drift == .removal ? .removed : .stored(content))
        let session = try #require(try standby.store.replicas.region("us-east-1")).session
        let copies = [copy.mapValues { _, _ -> ReplicaValue? in nil }]
        try await standby.propose(.region(.deliver(from: "us-east-1", session: session, copies)))
    }

    @Test(arguments: [true, false])
    func everyDriftIsRepairedOrWaitsForConsent(primaryDials: Bool) async throws {
        try await withPair(primaryDials: primaryDials) { primary, standby in
            let secrets = try Drift.allCases.map { ($0, try reference("\($0)")) }
            for (_, secret) in secrets { try await create(secret, in: primary) }
            await drain(primary)
            #expect(try await primary.admin.compare(with: standby.name).differences.isEmpty)
            for (drift, secret) in secrets {
                try await apply(drift, to: secret, in: standby)
                let drifted = try await summary(secret, in: standby)
                #expect(try await summary(secret, in: primary) != drifted)
            }

            let preview = try await primary.admin.compare(with: standby.name, isDryRun: true)
            #expect(preview.automaticRepairs.count == Drift.allCases.count { $0.effect == nil })
            await drain(primary)
            for (drift, secret) in secrets {
                let drifted = try await summary(secret, in: standby)
                #expect(try await summary(secret, in: primary) != drifted, "\(drift)")
            }

            let otherPlan = [Difference]().digest.hex
            let report = try await primary.admin.compare(with: standby.name, acceptedPlan: otherPlan)
            #expect(report.plan == preview.plan)
            await drain(primary)
            for (drift, secret) in secrets {
                let difference = report.differences.first { $0.resource?.secret?.reference == secret }
                let isEqual = try await summary(secret, in: standby) == summary(secret, in: primary)
                #expect(difference?.effects.first == drift.effect && isEqual == (drift.effect == nil), "\(drift)")
            }
            #expect(try primary.store.comparisons.findings(of: standby.name, listedMax: 1).count == 1)

            _ = try await primary.admin.compare(with: standby.name, acceptedPlan: report.plan)
            await drain(primary)
            #expect(try await primary.admin.compare(with: standby.name).differences.isEmpty)
            #expect(try primary.store.comparisons.findings(of: standby.name, listedMax: 1).isEmpty)
        }
    }

    @Test func steadyWritesAndRemovalsAreNoDifference() async throws {
        try await withPair { primary, standby in
            let writer = Task {
                for number in 0... {
                    try Task.checkCancellation()
                    let secret = try reference("busy/\(number % 23)")
                    if number >= 23, number % 3 == 0 {
                        try await primary.propose(.region(.removeReplicas(secret, regions: [standby.name])))
                    } else {
                        try await create(secret, in: primary)
                    }
                    try await Task.sleep(for: .milliseconds(10))
                }
            }
            for _ in 0..<8 {
                let report = try await primary.admin.compare(with: standby.name)
                #expect(report.differences.isEmpty)
            }
            writer.cancel()
            await #expect(throws: CancellationError.self) { try await writer.value }
            for case .repair? in primary.leaderLog.commands.map({ $0.value as? ComparisonCommand }) {
                Issue.record("an equal replica was repaired")
            }
        }
    }

    @Test func regionDescribesNothingThatItDoesNotShare() async throws {
        try await withPair { primary, standby in
            try await standby.write("private", to: try reference("own"))
            for purpose in ComparisonPurpose.allCases {
                let request = InventoryRequest(purpose: purpose, section: .secrets, digestKey: Array(1...32))
                let answer = try standby.store.comparisons.answerComparison(request.encode(), from: primary.name)
                #expect(answer == InventoryResponse().encode())
            }
        }
    }

    @Test func planNamesEverythingThatItsConsentCovers() {
        let all = (0..<30).map { Difference(type: "user", name: "\($0)", change: .deleted, effects: [.accessMayWiden]) }
        let text = ComparisonReport(region: "eu-west-1", differences: all, plan: "").text
        #expect(all.allSatisfy { text.contains($0.text) })
    }

    @Test func longResultCountsOnlyOnceAllPagesOfOneRunAreStored() async throws {
        try await withPair { primary, standby in
            let all = (0..<1_200).map { Difference(type: "user", name: "\($0)", change: .deleted, effects: []) }
            func store(_ page: ComparisonPage) async throws -> [Difference]? {
                try await primary.propose(Command(ComparisonCommand.storePage(region: standby.name, .rejoin, page)))
                return try primary.store.comparisons.differences(from: standby.name, for: .rejoin, answering: 0)
            }
            let pages = ComparisonPage.split(all, runID: 1, answering: 0)
            for page in pages {
                let stored = try await store(page)
                #expect(stored == (page == pages.last ? all : nil))
            }
            #expect(try await store(ComparisonPage.split([], runID: 2, answering: 0)[0]) == [])
            await #expect(throws: StoreFailure.region(.sessionEnded)) { try await store(pages[1]) }
        }
    }
}

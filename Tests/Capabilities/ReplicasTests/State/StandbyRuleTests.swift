import LMDB
import ByteCodec
import Testing

@testable import Standby
@testable import Replicas
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Secrets under a standby rule")
struct StandbyRuleTests {
    let home: RegionFixture
    let away: RegionFixture

    private static let secret = SecretReference.of("s")
    private static let allNames = StandbyRule(account: nil, prefix: "")

    init() throws {
        home = try RegionFixture("home")
        away = try RegionFixture("away")
        try home.pair(with: away)
        try away.apply(.accounts(.share(with: "home")))
        try home.apply(.accounts(.follow("away")))
        try TestDelivery.all(from: away, to: home)
        try home.apply(.setLevel(.v0_10, region: "away"))
        try home.fixture.apply(.standby(.addRules(region: "away", [Self.allNames])))
    }

    private func deliver() throws { #expect(try TestDelivery.all(from: home, to: away) != nil) }

    @Test func `refusing policies are read again only after a change of a policy or a rule`() throws {
        let tracker = RefusingPolicyTracker()
        var now = ContinuousClock.now
        func update() throws -> Bool {
            now += .seconds(3_600)
            return try tracker.update(from: home.store, at: now)
        }
        func putPolicy(for region: String) throws {
            let statement = """
                {"Effect":"Allow","Principal":"*","Action":"*","Resource":"arn:aws:secretsmanager:\(region):*:secret:*"}
                """
            try home.fixture.apply(
                .putResourcePolicy(Self.secret, policy: #"{"Version":"2012-10-17","Statement":[\#(statement)]}"#))
        }
        var count: Int { tracker.policies(allowingLessIn: "away", than: "home").count }
        try home.create("s", "1")
        try putPolicy(for: "home")
        #expect(try update() && count == 1)
        try putPolicy(for: "*")
        #expect(try !tracker.update(from: home.store, at: now), "a pause follows each scan")
        #expect(try update() && count == 0)

        _ = try home.put("s", "v2", value: "2")
        #expect(try !update())
        try home.fixture.apply(.standby(.removeRules(region: "away", [Self.allNames])))
        #expect(try update())
    }

    private func scheduleDeletion() throws -> SecretRecord.Deletion {
        try home.create("s", "1")
        try home.fixture.apply(.deleteSecret(Self.secret, .afterWindow(days: 10)))
        try deliver()
        return try #require(try home.fixture.record("s")?.deletion)
    }

    @Test(
        "a redelivery waits for a new attempt on a replica whose key was unusable",
        arguments: [DeliveryResult.keyDisabled, .keyPendingDeletion, .unreadable, .keyDenied])
    func redeliveryAfterFailure(result: DeliveryResult) throws {
        try home.create("s", "1")
        let number = try #require(try home.fixture.record("s")).number
        let requestIndex = try #require(try home.replication("s")?.replicas.first).requestIndex
        func failDelivery() throws {
            let row = try home.store.environment.read { txn in
                try home.store.replicas.deliveryRow(to: "away", number, in: txn)
            }
            let settlement = Settlement(
                resourceNumber: number, logIndex: try #require(row).logIndex, isFinalPart: true,
                requestIndex: requestIndex, deliveredUpToValueNumber: nil, result: result)
            try home.apply(.settleDeliveries(region: "away", [settlement]))
            #expect(try home.status("s", in: "away") == .failed(result))
        }
        try failDelivery()
        try home.fixture.apply(Command(StandbyKeysCommand.requeue(region: "away", resourceNumbers: [number])))
        var tracker = KeyCopyTracker()
        tracker.redelivery = .awaitingDeliveries(queuedBy: home.fixture.now)
        _ = try tracker.finishRedelivery(from: home.store, to: "away")
        #expect(tracker.redelivery != .done)
        try failDelivery()
        _ = try tracker.finishRedelivery(from: home.store, to: "away")
        #expect(tracker.redelivery == .done)
    }

    @Test("a scheduled deletion follows, and so does its cancellation")
    func scheduledDeletion() throws {
        let deletion = try scheduleDeletion()
        #expect(try away.fixture.record("s")?.deletion == deletion)
        try home.fixture.apply(.restoreSecret(Self.secret))
        try deliver()
        #expect(try #require(try away.fixture.record("s")).deletion == nil)
    }

    @Test("the standby keeps a replica for seven days after its own clock finds the deletion due")
    func dueReplica() throws {
        let deletion = try scheduleDeletion()
        try away.fixture.apply(.purgeDeletedSecret(Self.secret), at: deletion.date)
        #expect(try away.fixture.record("s") == nil)
        let end = deletion.date.adding(days: 7)
        #expect(try away.store.replicas.replacedSecrets().map(\.deletionDate) == [end])
        #expect(try away.store.secrets.dueDeletions(by: end, limit: 10).map(\.reference) == [Self.secret])
        try away.fixture.apply(.purgeDeletedSecret(Self.secret), at: end.adding(milliseconds: -1))
        #expect(try away.fixture.rowCount("values") == 1)
        let rowCount = try away.fixture.rowCount("regions")
        try away.fixture.apply(.purgeDeletedSecret(Self.secret), at: end)
        #expect(try away.fixture.rowCount("values") == 0)
        #expect(try away.fixture.rowCount("regions") == rowCount - 2)
    }

    @Test("a secret that the primary restores returns to a standby that had found it due")
    func restoredAfterDue() throws {
        let deletion = try scheduleDeletion()
        try away.fixture.apply(.purgeDeletedSecret(Self.secret), at: deletion.date)
        try home.fixture.apply(.restoreSecret(Self.secret))
        try deliver()
        #expect(try away.content("s") == home.content("s"))
    }

    @Test("the list of replaced secrets is filtered and capped")
    func replacedList() throws {
        let names = ["a/1", "a/2", "a/3", "b/1"]
        for name in names { try home.create(name, "1") }
        try deliver()
        for name in names { try home.fixture.apply(.deleteSecret(.of(name), .immediately)) }
        try deliver()
        let (secrets, omittedCount) = try away.store.replicas.replacedSecrets(namePrefix: "a/", limit: 2)
        #expect(secrets.map(\.record.name.rawValue) == ["a/1", "a/2"])
        #expect(omittedCount == 1)
    }

    @Test("a name conflict is no lag, and is retried with a growing delay")
    func retry() throws {
        try away.create("s", "theirs", suffix: "TheiRs")
        try home.create("s", "ours")
        try deliver()
        #expect(try home.status("s", in: "away") == .failed(.nameTaken))
        #expect(try home.store.replicas.backlog(of: "away").count == 0)

        var schedule = StandbyRetrySchedule()
        let start = ContinuousClock.now
        let dueSeconds = try (0..<40).filter {
            try !schedule.nextBatches(in: home.store, at: start + .seconds($0)).isEmpty
        }
        #expect(dueSeconds == [5, 15, 35])

        try away.fixture.apply(.deleteSecret(.of("s", suffix: "TheiRs"), .immediately))
        let batch = try #require(try schedule.nextBatches(in: home.store, at: start + .seconds(75)).first)
        try home.fixture.apply(.standby(.retry(region: batch.region, resourceNumbers: batch.numbers)))
        try deliver()
        #expect(try away.content("s") == home.content("s"))
    }

    @Test("a replica that the standby makes independent becomes a name conflict in both regions")
    func independentReplica() throws {
        try away.apply(.setLevel(.v0_10, region: "home"))
        try away.fixture.apply(.standby(.addRules(region: "home", [Self.allNames])))
        try home.create("s", "1")
        try deliver()
        try away.apply(.promote(Self.secret))
        try TestDelivery.all(from: away, to: home)
        try deliver()
        #expect(try home.status("s", in: "away") == .failed(.nameTaken))
        #expect(try away.status("s", in: "home") == .failed(.nameTaken))
    }

    @Test("a secret looks as if it was never replicated once its rule's replica is gone")
    func removedRegion() throws {
        try home.create("s", "1")
        try home.apply(.removeRegion(region: "away"))
        #expect(try home.replication("s") == nil)
    }

    @Test("a function's copy is accepted only under a rule for its account")
    func functionCopyNeedsRule() throws {
        let key = FunctionKey(account: StoreFixture.account, name: "f")
        let session = try TestDelivery(from: away, to: home).session
        func isAccepted(under rules: [StandbyRule]) throws -> Bool {
            try home.fixture.apply(.standby(.storeIncomingRules(region: "away", session: session, rules)))
            return try home.store.environment.read { txn in
                try home.store.standby.acceptedFunctions(among: [key], from: "away", in: txn) == [key]
            }
        }
        #expect(try !isAccepted(under: []))
        #expect(try !isAccepted(under: [StandbyRule(account: AccountID("999999999999"), prefix: "")]))
        #expect(try isAccepted(under: [Self.allNames]))
        #expect(try !isAccepted(under: []))
    }

    @Test("formats")
    func formats() throws {
        func uint64(_ number: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, number] }
        let rules = [StandbyRule(account: nil, prefix: "p")]
        let ruleBytes: [UInt8] = [1, 0, 1, 112]
        let commands: [(StandbyCommand, [[UInt8]])] = [
            (.addRules(region: "r", rules), [[37, 1, 1, 114], ruleBytes]),
            (.removeRules(region: "r", []), [[37, 2, 1, 114, 0]]),
            (.backfill(region: "r"), [[37, 3, 1, 114]]),
            (.storeIncomingRules(region: "r", session: 8, rules), [[37, 4, 1, 114], uint64(8), ruleBytes]),
            (.retry(region: "r", resourceNumbers: [6]), [[37, 5, 1, 114, 1], uint64(6)]),
            (.rejoin(region: "r", keepsHistory: true, resourceNumbers: [6]), [[37, 6, 1, 114, 1, 1], uint64(6)]),
        ]
        for (command, parts) in commands {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            #expect(bytes == Array(parts.joined()))
            let decoded = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
                try StandbyCommand(tag: Int(try reader.number(UInt8.self)), from: &reader)
            }
            #expect(decoded == command)
        }

        let standbyRecord = StandbyRecord(region: "r", rules: rules, backfill: .init(lastKey: [7], visitedCount: 3))
        var row: [UInt8] = []
        standbyRecord.write(to: &row)
        #expect(row == Array([[1, 1, 114], ruleBytes, [1, 1, 1, 1, 7], uint64(3)].joined()))
        let decodedRecord = try StandbyRecord(decoding: row.span.bytes)
        #expect(decodedRecord == standbyRecord)

        let deletion = SecretRecord.Deletion(
            requestedAt: Timestamp(millisecondsSince1970: 5), date: Timestamp(millisecondsSince1970: 6))
        let content = SecretCopy<Bool>.Content(
            requestIndex: 9, conflictPolicy: .none, versions: [], isRuleReplica: true, deletion: deletion)
        let changes: [(SecretCopy<Bool>.Change, [[UInt8]])] = [
            (.stored(content), [[1], uint64(9), [0x60], [UInt8](repeating: 0, count: 12), uint64(5), uint64(6)]),
            (.attributesAndDeletion(CopiedAccessAttributes(), deletion), [[9, 0, 0, 0, 1], uint64(5), uint64(6)]),
        ]
        for (change, parts) in changes {
            let copy = SecretCopy(account: StoreFixture.account, secret: Self.secret, change: change)
            var bytes: [UInt8] = []
            bytes.write(copy) { $0.write($1) }
            let end = Array(parts.joined())
            #expect(Array(bytes.suffix(end.count)) == end)
            let decoded = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
                try reader.secretCopy { reader throws(DecodingFailure) in try reader.flag() }
            }
            #expect(decoded == copy)
        }

        try home.create("s", "1")
        let replaced = ReplacedSecret(
            record: try #require(try home.fixture.record("s")), region: "r", replacedAt: deletion.requestedAt,
            recoveryWindowEnd: deletion.date)
        row = []
        replaced.write(to: &row)
        #expect(row.starts(with: [[2, 1, 114], uint64(5), uint64(6), [0]].joined()))
        #expect(replaced.key.bytes.starts(with: [21, 0] + uint64(6)))
        let decodedReplaced = try ReplacedSecret(decoding: row.span.bytes)
        #expect(decodedReplaced.recoveryWindowEnd == deletion.date)
    }
}

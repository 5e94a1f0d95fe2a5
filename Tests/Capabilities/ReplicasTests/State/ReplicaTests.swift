import Testing

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("Secrets have replicas in other regions")
struct ReplicaTests {
    let home: RegionFixture
    let away: RegionFixture

    init() throws {
        home = try RegionFixture("eu-north-1")
        away = try RegionFixture("us-east-1")
        try home.pair(with: away)
    }

    private var toAway: ReplicaRequest { ReplicaRequest([ReplicaRequest.Target(region: away.region)]) }

    @Test("a replica matches its primary and follows its changes")
    func following() throws {
        try home.create("s", "one", replicas: toAway)
        #expect(try home.status("s", in: away.region) == .inProgress && away.fixture.record("s") == nil)
        #expect(try TestDelivery.all(from: home, to: away) == 1)
        #expect(try home.status("s", in: away.region) == .inSync)
        #expect(try away.content("s") == home.content("s"))
        #expect(try away.replication("s")?.primaryRegion == home.region)
        let record = try #require(try away.fixture.record("s"))
        #expect(
            away.store.secrets.arn(of: record).description
                == "arn:aws:secretsmanager:us-east-1:123456789012:secret:s-AbC123")

        _ = try home.put("s", "v2", value: "two")
        try home.fixture.apply(.tagResource(.of("s"), [SecretTag(key: TagKey("a"), value: "b")]))
        try home.fixture.apply(.putResourcePolicy(.of("s"), policy: "{}"))
        try home.fixture.apply(.updateSecret(UpdateSecret(secret: .of("s"), description: "d", type: "t")))
        #expect(try home.store.replicas.backlog(of: away.region).count == 1, "however many changes there were")
        #expect(try TestDelivery.all(from: home, to: away) == 1)
        #expect(try away.content("s") == home.content("s") && away.content("s")?.policy == "{}")
        _ = try home.put("s", "v3", value: "three")
        try home.fixture.apply(.deleteResourcePolicy(.of("s")))
        try home.fixture.apply(.untagResource(.of("s"), [TagKey("a")]))
        try TestDelivery.all(from: home, to: away)
        #expect(try away.content("s") == home.content("s"))
        #expect(try away.fixture.rowCount("values") == 2, "v1 has lost its labels, and its replica is gone")
        #expect(try TestDelivery.all(from: home, to: away) == 0)
    }

    @Test("each region is updated independently")
    func severalRegions() throws {
        let third = try RegionFixture("ap-south-1")
        try home.pair(with: third)
        try home.create(
            "s", "one", replicas: ReplicaRequest([.init(region: third.region), .init(region: away.region)]))
        #expect(
            try home.replication("s")?.replicas.map(\.region) == [third.region, away.region],
            "in the order in which they were asked for")
        try TestDelivery.all(from: home, to: away)
        _ = try home.put("s", "v2", value: "two")
        try TestDelivery.all(from: home, to: third)
        #expect(try home.status("s", in: third.region) == .inSync && third.content("s") == home.content("s"))
        #expect(
            try home.store.replicas.backlog(of: away.region).count == 1
                && away.fixture.labels("s") == ["v1": ["AWSCURRENT"]])
        try home.apply(.removeReplicas(.of("s"), regions: [third.region]))
        for place in [third, away] { try TestDelivery.all(from: home, to: place) }
        #expect(try third.fixture.record("s") == nil && away.content("s") == home.content("s"))
    }

    @Test("delivered values are not sent again")
    func nothingTwice() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        _ = try home.put("s", "v2", value: "two")
        let delivery = try TestDelivery(from: home, to: away)
        let batch = try #require(try delivery.next())
        guard case .stored(let content) = batch.copies[0].change else {
            Issue.record("the whole secret is sent")
            return
        }
        #expect(content.versions.map { $0.value != nil } == [false, true])
    }

    @Test("a replica refuses every change except promotion")
    func readOnly() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        let content = try away.content("s")
        let refused: [Command] = [
            .putSecretValue(PutSecretValue(secret: .of("s"), version: .of("v2", "v", in: "s"))),
            .updateSecret(UpdateSecret(secret: .of("s"), description: "d")),
            .updateSecretVersionStage(
                UpdateSecretVersionStage(secret: .of("s"), stage: StagingLabel("X"), moveTo: VersionID("v1"))),
            .tagResource(.of("s"), []), .untagResource(.of("s"), []), .putResourcePolicy(.of("s"), policy: "{}"),
            .deleteResourcePolicy(.of("s")),
            .deleteSecret(.of("s"), .immediately), .deleteSecret(.of("s"), .afterWindow(days: 7)),
            .restoreSecret(.of("s")),
            .region(.addReplicas(.of("s"), ReplicaRequest([.init(region: home.region)]))),
            .region(.removeReplicas(.of("s"), regions: [home.region])),
        ]
        for command in refused {
            #expect(try away.fixture.apply(command) == .failed(.region(.isReplica)), "\(command)")
        }
        #expect(try away.content("s") == content)
        // Reads still record their access day.
        let day = StoreFixture.start.day
        try away.fixture.apply(.recordAccess([AccessMark(secret: .of("s"), version: VersionID("v1"))], day: day))
        #expect(try away.fixture.record("s")?.lastAccessedDay == day)
    }

    @Test("a promoted replica becomes standalone, and its former primary drops it")
    func promotion() throws {
        try home.create("s", "one", replicas: toAway)
        #expect(try home.apply(.promote(.of("s"))) == .failed(.region(.isPrimary)))
        try TestDelivery.all(from: home, to: away)
        guard case .secret = try away.apply(.promote(.of("s"))).secretAnswer else {
            Issue.record("a replica can be promoted")
            return
        }
        #expect(try away.apply(.promote(.of("s"))) == .failed(.region(.notReplica)))
        _ = try away.put("s", "v2", value: "away")
        _ = try home.put("s", "v3", value: "home")
        // The former primary sends its change before it learns of the promotion.
        try TestDelivery.all(from: home, to: away)
        try TestDelivery.all(from: away, to: home)
        #expect(try home.replication("s") == .primary([], former: nil) && away.replication("s")?.primaryRegion == nil)
        #expect(
            try home.fixture.labels("s")["v3"] == ["AWSCURRENT"] && away.fixture.labels("s")["v2"] == ["AWSCURRENT"])
        #expect(
            try home.store.replicas.backlog(of: away.region).count == 0
                && away.store.replicas.backlog(of: home.region).count == 0)
        for place in [home, away] {
            guard case .deletion = try place.fixture.apply(.deleteSecret(.of("s"), .immediately)).secretAnswer else {
                Issue.record("neither has replicas")
                return
            }
        }
    }

    @Test("a promoted replica ignores a forced request made before the primary knew", arguments: [false, true])
    func promotionBeforeForce(isSettled: Bool) throws {
        try home.create("s", "one", replicas: toAway)
        let delivery = try TestDelivery(from: home, to: away)
        let batch = try #require(try delivery.next())
        let outcome = try away.apply(batch.command)
        if isSettled { try delivery.settle(outcome) }
        _ = try away.apply(.promote(.of("s")))
        _ = try away.put("s", "v2", value: "away")
        try home.apply(.addReplicas(.of("s"), ReplicaRequest(toAway.targets, isForced: true)))
        try TestDelivery.all(from: home, to: away)
        #expect(
            try away.content("s")?.versions["v2"]?.value == "away" && home.replication("s")?.replicas.isEmpty == true)
    }

    @Test("a promoted and deleted replica does not reappear as an orphan")
    func promotionAndDeletion() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        #expect(
            try away.apply(.promote(.of("s"))).failure == nil
                && away.fixture.apply(.deleteSecret(.of("s"), .immediately)).failure == nil)
        _ = try home.put("s", "v2")
        // The former primary's change recreates the replica before it learns of the promotion.
        try TestDelivery.all(from: home, to: away)
        #expect(try away.replication("s")?.primaryRegion == home.region)
        try TestDelivery.all(from: away, to: home)
        try TestDelivery.all(from: home, to: away)
        #expect(try home.replication("s")?.replicas.isEmpty == true && away.fixture.record("s") == nil)
    }

    @Test("a change made during a delivery to a promoted replica leaves no backlog")
    func promotionDuringDelivery() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        _ = try home.put("s", "v2")
        _ = try away.apply(.promote(.of("s")))
        let delivery = try TestDelivery(from: home, to: away)
        let batch = try #require(try delivery.next())
        let outcome = try away.apply(batch.command)
        #expect(outcome == .deliveries([.detached]))
        _ = try home.put("s", "v3")
        try delivery.settle(outcome)
        #expect(try home.store.replicas.backlog(of: away.region).count == 0 && delivery.next() == nil)
        #expect(try home.replication("s")?.replicas.isEmpty == true)
    }

    @Test("replicas must be removed before their primary, and can be recreated")
    func deletion() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        let refusal = Outcome.failed(.region(.hasReplicas(SecretReference.of("s").arn, regions: [away.region])))
        #expect(try home.fixture.apply(.deleteSecret(.of("s"), .immediately)) == refusal)
        #expect(try home.fixture.apply(.deleteSecret(.of("s"), .afterWindow(days: 7))) == refusal)
        try home.apply(.removeReplicas(.of("s"), regions: [away.region, "ap-south-1"]))
        #expect(try home.replication("s")?.replicas.isEmpty == true && away.fixture.record("s") != nil)
        guard case .deletion = try home.fixture.apply(.deleteSecret(.of("s"), .immediately)).secretAnswer else {
            Issue.record("at once, though the replica does not know yet")
            return
        }
        try home.create("s", "again", suffix: "ZzZ999", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        #expect(try away.content("s") == home.content("s") && away.content("s")?.suffix == "ZzZ999")
        try home.apply(.removeReplicas(.of("s", suffix: "ZzZ999"), regions: [away.region]))
        try TestDelivery.all(from: home, to: away)
        #expect(try away.fixture.record("s") == nil)
        for table in ["values", "listing", "replication", "policies"] { #expect(try away.fixture.rowCount(table) == 0) }
    }

    @Test("a local secret keeps its name unless the overwrite is forced")
    func nameTaken() throws {
        try away.create("s", "theirs", suffix: "TheiRs")
        try home.create("s", "ours", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        #expect(try home.status("s", in: away.region) == .failed(.nameTaken) && away.content("s")?.suffix == "TheiRs")
        var request = toAway
        request.isForced = true
        try home.apply(.addReplicas(.of("s"), request))
        #expect(try home.status("s", in: away.region) == .inProgress)
        try TestDelivery.all(from: home, to: away)
        #expect(try home.status("s", in: away.region) == .inSync && away.content("s") == home.content("s"))
    }

    @Test("a secret larger than one batch is also refused only once")
    func nameTakenByParts() throws {
        try away.create("s", "theirs", suffix: "TheiRs")
        try home.create("s", "ours")
        for number in 2...6 {
            _ = try home.put(
                "s", "v\(number)", value: String(repeating: "x", count: 60_000), stages: ["L\(number)"])
        }
        try home.apply(.addReplicas(.of("s"), toAway))
        #expect(try TestDelivery.all(from: home, to: away) == 1)
        #expect(try home.status("s", in: away.region) == .failed(.nameTaken) && away.content("s")?.suffix == "TheiRs")
    }

    @Test("a key or account missing in the region fails the replica, not the call")
    func refusedThere() throws {
        try home.create("s", "one", replicas: ReplicaRequest([.init(region: away.region, kmsKeyID: "alias/own")]))
        try TestDelivery.all(from: home, to: away)
        #expect(try home.status("s", in: away.region) == .failed(.keyNotFound) && away.fixture.record("s") == nil)
        try home.apply(.addReplicas(.of("s"), toAway))
        try TestDelivery.all(from: home, to: away)
        #expect(try home.status("s", in: away.region) == .inSync)

        let command = CreateSecret(
            secret: .of("t"), version: home.version("v1", "v", of: .of("t"), in: StoreFixture.otherAccount))
        try home.fixture.apply(.region(.createSecret(command, toAway)), account: StoreFixture.otherAccount)
        try TestDelivery.all(from: home, to: away)
        let record = try #require(try home.store.secrets.record(at: .of("t", account: StoreFixture.otherAccount)))
        #expect(record.replication?.replicas.map(\.status) == [.failed(.noAccount)])
        #expect(
            try home.create("u", "v", replicas: ReplicaRequest([.init(region: "ap-south-1")]))
                == .failed(.region(.regionNotFound("ap-south-1"))))
        #expect(try home.fixture.record("u") == nil)
    }

    @Test("a secret larger than one batch arrives in parts, and its labels move last")
    func parts() throws {
        let long = String(repeating: "x", count: 60_000)
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        let before = try away.content("s")
        for number in 2...9 {
            _ = try home.put("s", "v\(number)", value: "\(number)\(long)", stages: ["L\(number)"])
        }
        let delivery = try TestDelivery(from: home, to: away)
        var count = 0
        while let batch = try delivery.next() {
            #expect(try away.content("s") == before)
            try delivery.settle(try away.apply(batch.command))
            count += 1
            guard count < 10 else { break }
        }
        #expect((3...5).contains(count))
        #expect(try away.content("s") == home.content("s") && home.status("s", in: away.region) == .inSync)

        // A new replica exposes the parts that have arrived so far.
        try home.apply(.removeReplicas(.of("s"), regions: [away.region]))
        try home.apply(.addReplicas(.of("s"), toAway))
        try home.apply(.removeReplicas(.of("s"), regions: [away.region]))
        try TestDelivery.all(from: home, to: away)
        try home.apply(.addReplicas(.of("s"), toAway))
        let again = try TestDelivery(from: home, to: away)
        let first = try #require(try again.next())
        try again.settle(try away.apply(first.command))
        #expect(
            try away.fixture.labels("s").values.contains(["AWSCURRENT"]), "the current value is there before the others"
        )
        #expect(try TestDelivery.all(from: home, to: away) ?? 0 > 2)
        #expect(try away.content("s") == home.content("s") && home.status("s", in: away.region) == .inSync)
    }

    @Test("everything is resent after either cluster loses its state", arguments: [false, true])
    func forgotten(isSender: Bool) throws {
        try home.create("s", "one", replicas: toAway)
        try home.create("t", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        if isSender {
            // A restored cluster cannot know what it sent after the backup.
            _ = try home.fixture.createCluster()
            #expect(try home.fixture.cluster(.refound(by: .newcomer(.of("new")))).failure == nil)
            #expect(
                try home.store.replicas.region(away.region)?.isPaused == true,
                "its secrets may be older than their replicas")
            #expect(try TestDelivery.all(from: home, to: away) == 0)
            try home.apply(.setPaused(false, region: away.region))
            #expect(try home.store.replicas.backlog(of: away.region).count == 2)
            #expect(try TestDelivery.all(from: home, to: away) == 0, "the digests match")
            #expect(try home.store.replicas.backlog(of: away.region).count == 0)
            return
        }
        let new = try RegionFixture(away.region)
        _ = try new.apply(.pair(home.regionInfo, token: nil))
        #expect(try TestDelivery.all(from: home, to: new) ?? 0 > 0)
        for name in ["s", "t"] {
            #expect(try new.content(name) == home.content(name) && home.status(name, in: away.region) == .inSync)
        }
    }

    @Test("deliveries from an earlier session are refused")
    func fence() throws {
        try home.create("s", "one", replicas: toAway)
        let old = try TestDelivery(from: home, to: away)
        let late = try #require(try old.next())
        _ = try home.put("s", "v2", value: "two")
        try TestDelivery.all(from: home, to: away)
        #expect(try away.apply(late.command) == .failed(.region(.sessionEnded)))
        #expect(try away.content("s") == home.content("s"))
    }

    @Test("a removed region's replicas stay read-only until they are promoted")
    func removedRegion() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        _ = try home.put("s", "v2")
        #expect(
            try home.apply(.removeRegion(region: away.region)) == .done
                && away.apply(.removeRegion(region: home.region)) == .done)
        #expect(try home.replication("s")?.replicas.isEmpty == true && home.fixture.rowCount("deliveries") == 0)
        #expect(try away.put("s", "v3") == .failed(.region(.isReplica)))
        #expect(try away.apply(.promote(.of("s"))).failure == nil)
        #expect(try away.put("s", "v3").failure == nil && away.fixture.rowCount("deliveries") == 0)
    }

    @Test(
        "a lost region is read-only when it returns, and follows once its operator rejoins it",
        arguments: [false, true])
    func takeover(formerSendsFirst: Bool) throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        _ = try home.put("s", "v2", value: "never arrived")
        try home.fixture.apply(.updateSecret(UpdateSecret(secret: .of("s"), kmsKeyID: "alias/own")))
        #expect(try away.apply(.takeOver(.of("s"))).failure == nil)
        _ = try away.put("s", "v3", value: "three")

        if formerSendsFirst { try TestDelivery.all(from: home, to: away) }
        try TestDelivery.all(from: away, to: home)
        #expect(
            try home.replication("s")?.primaryRegion == away.region
                && away.status("s", in: home.region) == .failed(.superseded))
        #expect(try home.put("s", "v4") == .failed(.region(.isReplica)))
        #expect(try home.content("s")?.versions["v2"]?.value == "never arrived")
        let lost = try home.store.replicas.rejoinPlan(away.region, keepingHistory: true).secrets
        #expect(lost.map(\.undeliveredVersions) == [[VersionID("v2")]] && lost.map(\.secret) == [.of("s")])
        // A later change does not overwrite the former primary either.
        _ = try away.put("s", "v5", value: "five")
        try TestDelivery.all(from: away, to: home)
        #expect(try home.fixture.labels("s")["v2"] == ["AWSCURRENT"])

        try home.apply(.rejoin(region: away.region))
        try TestDelivery.all(from: home, to: away)
        try TestDelivery.all(from: away, to: home)
        #expect(try home.content("s") == away.content("s") && away.status("s", in: home.region) == .inSync)
        #expect(try home.store.replicas.rejoinPlan(away.region, keepingHistory: true).secrets.isEmpty)
        #expect(try home.fixture.record("s")?.kmsKeyID == "alias/own", "keys are each region's own")
        // Fails back to the original region.
        #expect(try home.apply(.takeOver(.of("s"))).failure == nil)
        try TestDelivery.all(from: home, to: away)
        #expect(
            try away.replication("s")?.primaryRegion == home.region
                && away.put("s", "v6") == .failed(.region(.isReplica)))
    }

    @Test("a former primary can be kept as a standalone secret")
    func kept() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        _ = try away.apply(.takeOver(.of("s")))
        try TestDelivery.all(from: away, to: home)
        #expect(
            try home.apply(.promote(.of("s"))).failure == nil
                && home.put("s", "v2", value: "ours").failure == nil)
        _ = try away.put("s", "v3", value: "theirs")
        try TestDelivery.all(from: away, to: home)
        #expect(
            try home.fixture.labels("s")["v2"] == ["AWSCURRENT"]
                && away.status("s", in: home.region) == .failed(.nameTaken))

        // The region that took over learns of the promotion, and does not reclaim the secret when it is replicated
        // there.
        try TestDelivery.all(from: home, to: away)
        #expect(try away.replication("s")?.replicas.isEmpty == true)
        try home.apply(.addReplicas(.of("s"), ReplicaRequest(toAway.targets, isForced: true)))
        try TestDelivery.all(from: home, to: away)
        #expect(try away.content("s") == home.content("s") && home.put("s", "v4").failure == nil)
    }

    @Test("a former primary dropped by its successor becomes standalone, with a new change time")
    func released() throws {
        try home.create("s", "one", replicas: toAway)
        try TestDelivery.all(from: home, to: away)
        _ = try away.apply(.takeOver(.of("s")))
        try TestDelivery.all(from: away, to: home)
        let superseded = try #require(try home.fixture.record("s"))
        try away.apply(.removeReplicas(.of("s"), regions: [home.region]))
        try TestDelivery.all(from: away, to: home)
        let released = try #require(try home.fixture.record("s"))
        #expect(released.replication == .primary([], former: nil) && released.changedAt > superseded.changedAt)
    }
}

import Crypto
import Encodings
import Keyring
import LMDB
import Secrets
import SeededRandom
import State

import struct Raft.NodeID

@testable import Replicas
@testable import SecretsSupport
@testable import StateSupport

/// The other regions have no state here: the generators make up their messages.
extension LogGenerator {
    static let peerRegions = ["us-east-1", "ap-south-1"]

    func generateRegions() throws {
        let propose = proposer(of: RegionCommand.self)
        let name = pick(Self.peerRegions)
        let token = Digest.of(uniqueName())
        try propose(20, .removeRegion(region: name))
        try propose(80, .createToken(key: token, expiresAt: now.adding(days: 1)))
        try propose(
            80, .pair(region(name), token: token, configuredEndpoints: maybe(ConfiguredEndpoints(remote: endpoints()))))
        try propose(60, .setEndpoints(endpoints(), region: name))
        try propose(60, .setMembers(RegionMembership(activeNodeIDs: [NodeID(1)], lastRemovalAt: now), region: name))
        try propose(50, .setHistoryID(of: name, to: random.next()))
        try propose(50, .beginPromotion(from: name, number: number(1...5)))
        let successor = Region(name: name, clusterID: uniqueName(), caPEM: "CA", endpoints: endpoints())
        try proposer(of: StandInCommand.self)(
            40, .replaceCluster(successor, ConfiguredEndpoints(), lostClusterID: region(name).clusterID))
        try propose(40, .setPaused(true, region: name))
        let trusted = Digest(ofBundle: try region(name).caPEM)
        try proposer(of: ClusterCommand.self)(
            60, .authority(.trustPairedCluster(name, authoritiesPEM: uniqueName(), replacing: trusted)))
    }

    func generateSharedAccounts() throws {
        try generateAccountRecovery()
        let propose = proposer(of: RegionCommand.self)
        let peer = try connectedPeer()
        try propose(70, .accounts(.leave))
        try propose(90, .accounts(.follow(peer)))
        let home = AccountsHome(region: peer, promotionEpoch: number(0...5), sharedWithRegions: [store.scope.region])
        try propose(80, .accounts(.announceHome(home, session: session(of: peer))))
        for index in 0..<3 {
            let part = AccountPart(isFirst: index < 2, isLast: index == 2, rows: [userRow()], rootKeys: [accessKey()])
            try propose(80, .accounts(.storePart(part, from: peer, session: session(of: peer))))
            if index == 0 { try propose(90, .accounts(.replaceAccount)) }
        }
        try propose(50, .accounts(.leave))
    }

    /// Replicates a secret of this region, which the peer may detach or take over.
    func generatePrimaries() throws {
        let propose = proposer(of: RegionCommand.self)
        for _ in 0..<2 {
            let peer = try connectedPeer()
            let secret = chance(80) ? .of(uniqueName()) : try existingSecret()
            try propose(90, .createSecret(creation(of: secret), replicaRequest(peer)))
            try propose(50, .addReplicas(secret, replicaRequest(pick(Self.peerRegions))))
            try deliver(50, .resendRequested, of: secret, from: peer)
            try settleDeliveries(to: peer, failing: 20)
            try deliver(50, .read(now.day), of: secret, from: peer)
            let replica = try record(of: secret)?.replication?.replicas.first { $0.region == peer }
            try deliver(30, .detached(requestIndex: replica?.requestIndex ?? 0), of: secret, from: peer)
            try propose(35, .removeReplicas(secret, regions: [peer]))
        }
        for rejoin in 0..<4 where chance(60) {
            let peer = try connectedPeer()
            let secret = SecretReference.of(uniqueName())
            try propose(100, .createSecret(creation(of: secret), replicaRequest(peer)))
            var content = try copiedContent()
            (content.conflictPolicy, content.promotionEpoch) = (.takeOver, number(1...5))
            try deliver(90, .stored(content), of: secret, from: peer)
            let plan = try store.replicas.rejoinPlan(peer, keepingHistory: chance(50))
            let rejoins: [Command] = [
                .region(.rejoin(region: peer)),
                .region(.rejoinAsPlanned(region: peer, plan: plan.stateDigest, keepsHistory: plan.keepsHistory)),
                .standby(.rejoin(region: peer, keepsHistory: plan.keepsHistory, resourceNumbers: plan.resourceNumbers)),
                .region(.rejoinEndingSessions(region: peer, plan: plan.stateDigest, keepsHistory: plan.keepsHistory)),
            ]
            if chance(90) { try submit(rejoins[rejoin]) }
            try deliver(70, .stored(content), of: secret, from: peer)
        }
    }

    /// Receives secrets of a peer, which may collide with this region's.
    func generateReplicas() throws {
        let propose = proposer(of: RegionCommand.self)
        let peer = try connectedPeer()
        let proposeCheckpoint = proposer(of: ComparisonCommand.self)
        // A new pairing starts the stored number at the time, and only a higher one takes effect.
        let sentNumber = try store.comparisons.checkpoint(.sent, of: peer).number
        let checkpoint = DeliveryCheckpoint(timeline: .founding, number: sentNumber + number(0...8))
        try proposeCheckpoint(80, .recordSentCheckpoint(region: peer, checkpoint))
        try proposeCheckpoint(80, .recordReceivedCheckpoint(region: peer, session: session(of: peer), checkpoint))
        for _ in 0..<3 {
            let secret = chance(70) ? .of(uniqueName()) : try existingSecret()
            let deletion = SecretRecord.Deletion(requestedAt: now, date: now.adding(days: 7))
            try deliver(95, .stored(copiedContent()), of: secret, from: peer)
            try deliver(30, .values([copiedVersion(.pending)]), of: secret, from: peer)
            try deliver(30, .accessAttributes(.init(tags: tags(), policy: maybe("{}"))), of: secret, from: peer)
            try deliver(30, .attributesAndDeletion(.init(tags: tags()), maybe(deletion)), of: secret, from: peer)
            try deliver(25, .removed, of: secret, from: peer)
            try deliver(35, .primaryDeleted(takeoverClaim()), of: secret, from: peer)
            try propose(60, .promote(secret))
            try propose(30, .takeOver(secret))
            try propose(60, .restoreReplaced(secret))
        }
    }

    func generateAccountReplicas() throws {
        let propose = proposer(of: AccountReplicaCommand.self)
        let primary = arn(of: try newOrExistingSecret())
        account = account == StoreFixture.account ? StoreFixture.otherAccount : StoreFixture.account
        let replica = arn(of: .of(uniqueName()))
        try propose(95, .create(CreateSecret(secret: replica.reference, kmsKeyID: kmsKeyName()), primary: primary))
        account = primary.account
        try propose(95, .associate(primary.reference, replica: replica, role: maybe(commonName())))
        for pending in try store.accountReplicas.pendingCopies(after: 0, skipping: DeliveryBackoff(), limit: 5) {
            account = pending.primary.account
            // A copy under an unusable key cannot be made.
            do { try propose(40, store.accountReplicas.copyCommand(for: pending)) } catch is DeliveryResult {}
            try propose(90, .recordFailure(pending.primary.reference, logIndex: pending.delivery.logIndex, .keyDenied))
        }
        account = primary.account
        try propose(50, .disassociate(primary.reference, replica: replica))
        account = replica.account
        try propose(50, .promote(replica.reference))
    }

    // MARK: The peer's side

    /// Returns a peer, after proposing what it lacks to be paired, resumed and to share the accounts.
    func connectedPeer(_ name: String? = nil) throws -> String {
        let peer = name ?? pick(Self.peerRegions)
        let record = try store.replicas.region(peer)
        if record == nil { try submit(.region(.pair(region(peer), token: nil))) }
        if record?.isPaused == true { try submit(.region(.setPaused(false, region: peer))) }
        if try store.replicas.level(ofRegion: peer) == nil { try submit(.region(.setLevel(peerLevel(), region: peer))) }
        if try !store.environment.read({ txn in try store.standby.isAccount(account, sharedWith: peer, in: txn) }) {
            if try store.sharedAccounts.home()?.region != store.scope.region { try submit(.region(.accounts(.leave))) }
            try submit(.region(.accounts(.share(with: peer))))
        }
        return peer
    }

    /// Rules of `apply` read a region's stored level, which stays old until the region connects again.
    func peerLevel() -> FeatureLevel {
        chance(80) ? .newest : FeatureLevel(rawValue: number(FeatureLevel.v0_9.rawValue...FeatureLevel.newest.rawValue))
    }

    /// Returns the peer's session, and begins one if it has none.
    func session(of peer: String) throws -> UInt64 {
        if try store.replicas.region(peer)?.session == 0 { try submit(.region(.beginSession(from: peer))) }
        return try store.replicas.region(peer)?.session ?? 0
    }

    func deliver(
        _ percent: Int, _ change: SecretCopy<SecretBytes>.Change, of secret: SecretReference, from peer: String
    ) throws {
        let copy = SecretCopy(account: account, secret: secret, change: change, header: maybe(copyHeader()))
        try proposer(of: RegionCommand.self)(
            percent, .deliver(from: peer, session: session(of: peer), [store.replicas.encryptedReplica(of: copy)]))
    }

    /// Answers everything that waits for the peer, `percent` of it with a failure.
    func settleDeliveries(to peer: String, failing percent: Int) throws {
        let failures: [DeliveryResult] = [.nameTaken, .keyNotFound, .noAccount, .incomplete, .detached, .takenOver]
        func result() -> DeliveryResult { chance(percent) ? pick(failures) : .done }
        var settlements = try store.replicas.pendingDeliveries(to: peer, after: 0).map { Settlement($0, result()) }
        try store.environment.read { txn in
            try store.replicas.forEachDelivery(to: peer, of: .parameter, in: txn) { number, row in
                let replica = try store.replicas.replication(of: number, in: txn)?.replicas.first { $0.region == peer }
                settlements.append(
                    Settlement(
                        resourceNumber: number, logIndex: row.logIndex, isFinalPart: true,
                        requestIndex: replica?.requestIndex ?? 0, deliveredUpToValueNumber: 1, result: result()))
                return .continue
            }
        }
        try submit(
            .region(.settleDeliveries(region: peer, Array(settlements.prefix(StateLimits.deliveriesPerBatchMax)))))
        try submit(.region(.settleAccounts(region: peer, store.sharedAccounts.pending(for: peer))))
    }

    func copiedContent() throws -> SecretCopy<SecretBytes>.Content {
        SecretCopy<SecretBytes>.Content(
            requestIndex: number(1...3), conflictPolicy: pick([.none, .replace]), kmsKeyID: try kmsKeyName(),
            tags: tags(), policy: maybe("{}"), versions: [copiedVersion(.previous), copiedVersion(.current)],
            isRuleReplica: chance(40))
    }

    func copyHeader() -> CopyHeader {
        CopyHeader(
            position: TimelinePosition(timeline: .founding, index: number(1...9)), isEstablished: chance(50),
            followedEpoch: chance(20) ? number(0...5) : nil)
    }

    func takeoverClaim() -> TakeoverClaim { TakeoverClaim(requestIndex: number(1...3), promotionEpoch: number(1...5)) }

    func replicaRequest(_ peer: String) -> ReplicaRequest {
        var request = ReplicaRequest([.init(region: peer)], isForced: chance(50))
        if request.isForced { request.requester = maybe(bytes()) }
        return request
    }

    private func copiedVersion(_ label: StagingLabel) -> SecretCopy<SecretBytes>.Version {
        .init(id: VersionID(uniqueName()), kind: .binary, createdAt: now, labels: [label], value: plaintext())
    }

    private func region(_ name: String) throws -> Region {
        try store.replicas.region(name)?.region
            ?? Region(name: name, clusterID: uniqueName(), caPEM: "CA", endpoints: endpoints())
    }

    private func endpoints() -> [NodeAddress] { [.of(uniqueName() + ".example:7000")] }
}

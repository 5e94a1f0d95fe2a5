import Crypto
import KMS
import LMDB
import Secrets
import State

@testable import ParameterStore
@testable import Replicas
@testable import Rotation
@testable import SecretsSupport
@testable import Standby
@testable import StateSupport

extension LogGenerator {
    /// Acts as the primary of a standby.
    func generateStandby() throws {
        let propose = proposer(of: StandbyCommand.self)
        let peer = try connectedPeer()
        let rule = StandbyRule(account: maybe(account), prefix: commonName())
        try propose(90, .addRules(region: peer, [rule]))
        for _ in 0..<2 { try propose(80, .backfill(region: peer)) }
        let id = try parameterID(rule.prefix + uniqueName())
        try putParameter(id)
        try settleDeliveries(to: peer, failing: 40)
        let numbers = try resources(replicatedTo: peer).map(\.number)
        try propose(80, .retry(region: peer, resourceNumbers: numbers))

        let proposeKeys = proposer(of: StandbyKeysCommand.self)
        let alias = "alias/" + commonName()
        let report = KeyReport(
            rulesDigest: KeyReport.digest(of: [rule]), aliasStatesDigest: .of(uniqueName()),
            differences: [KeyDifference(account: account, alias: alias, comparison: .unusable)])
        let key = RemoteKey(
            account: account, alias: alias,
            target: RemoteAliasTarget(keyID: uniqueName(), aliases: [alias], isDisabled: chance(50)))
        try proposeKeys(60, .storeOutgoingReport(region: peer, report))
        try proposeKeys(60, .storeIncomingReport(region: peer, session: session(of: peer), report))
        try proposeKeys(60, .storeRemoteKeys(region: peer, session: maybe(session(of: peer)), [key]))
        let record = KeyRecord(id: KeyID(account: account, uuidValue: chance(50) ? 1 : 2), createdAt: now, policy: "{}")
        let updates: [KeyCopyUpdate] = [
            .put(KeyCopy(record: record, aliases: [alias], grants: []), part: 0, count: 1),
            .complete(account, keys: [record.id]), .redelivered(account), .suspend(account),
        ]
        for update in updates { try proposeKeys(70, .updateCopies(region: peer, session: session(of: peer), [update])) }
        try proposeKeys(70, .requeue(region: peer, resourceNumbers: numbers))
        try submit(Command(ReadinessCommand(region: peer, session: maybe(session(of: peer)), json: Array("{}".utf8))))

        let proposeStandIn = proposer(of: StandInCommand.self)
        let clients = FailoverClients([FailoverClient(arn: commonName(), address: "192.0.2.1", lastCallAt: now)])
        try proposeStandIn(70, .addClients(region: peer, clients))
        try proposeStandIn(70, .storeRemoteClients(region: peer, session: session(of: peer), clients))

        let proposeComparison = proposer(of: ComparisonCommand.self)
        let purpose = pick(ComparisonPurpose.allCases)
        let changes: [Difference.Change] = [
            .created, .deleted, .changed, .activated, .deactivated, .rotated, .replaced, .rotating,
        ]
        let differences = changes.map {
            Difference(type: "secret", name: uniqueName(), change: $0, effects: [.valueLost])
        }
        let page = ComparisonPage.split(differences, runID: 1, answering: 1)[0]
        try proposeComparison(80, .request(region: peer, purpose, acceptedPlan: maybe(differences.digest)))
        try proposeComparison(80, .setProgress(region: peer, purpose, pageCount: 1))
        try proposeComparison(80, .storePage(region: peer, purpose, page))
        try proposeComparison(80, .repair(region: peer, resourceNumbers: numbers))

        let requestIndex = try replicationRow(of: id)?.replication.replicas.first { $0.region == peer }?.requestIndex
        try deliver(80, .resendRequested, of: id, from: peer)
        try deliver(70, .detached(requestIndex: requestIndex ?? 0), of: id, from: peer)
        try propose(70, .removeRules(region: peer, pick([[], [rule]])))
    }

    /// Receives a rotating secret with its function, and takes it over.
    func generateStandbyRotation() throws {
        let propose = proposer(of: StandbyRotationCommand.self)
        let peer = try connectedPeer()
        try propose(80, .requestTakeoverCheck)
        try propose(
            80, .confirmNoTakeover(region: peer, upToIndex: store.standby.takeoverCheck(with: peer).requestedIndex))
        try propose(50, .recordTakeover(region: peer))

        let session = try session(of: peer)
        let key = FunctionKey(account: account, name: pick([commonName(), uniqueName()]))
        let code = codeID()
        try submit(.standby(.storeIncomingRules(region: peer, session: session, [StandbyRule(prefix: commonName())])))
        try propose(90, .beginUpload(region: peer, session: session, code))
        try propose(90, .putCode(region: peer, session: session, code, part: 0, bytes()))
        try propose(90, .putFunctionCopy(region: peer, session: session, key, storedFunction(key, code: maybe(code))))

        let secret = SecretReference.of(uniqueName())
        var content = try copiedContent()
        content.isRuleReplica = true
        content.rotation = ReplicatedRotation(
            settings: RotationSettings(
                function: functionARN(key.name, in: peer), rules: RotationRules(days: 1), isEnabled: true))
        try deliver(100, .stored(content), of: secret, from: peer)
        let diverged = DivergedReplicas([.secret(SecretKey(account: account, name: secret.name), secret.suffix)])
        try proposer(of: ComparisonCommand.self)(80, .markDiverged(region: peer, session: session, diverged))
        try proposer(of: RegionCommand.self)(80, .takeOver(secret))
        try submit(.rotation(secret, .resumeDormant(checksLogin: chance(50), prefersOwnFunction: chance(70))))
        try propose(30, .putFunctionCopy(region: peer, session: session, key, nil))
    }

    func generateParameterReplicas() throws {
        let propose = proposer(of: ParameterReplicaCommand.self)
        let peer = try connectedPeer()
        for _ in 0..<3 {
            let id = try parameterID(chance(80) ? uniqueName() : commonName())
            let claim = ParameterClaim(
                requestIndex: number(1...3), promotionEpoch: number(0...2), isTakeOver: chance(30), otherReplicas: [])
            let first = try parameterVersion(1, of: id)
            let content = ParameterContent(
                labels: [], tags: tags(), history: [.init(number: 1, createdAt: first.createdAt)],
                currentVersion: try parameterVersion(number(2...3), of: id), olderVersions: [first])
            try deliver(95, .stored(claim, content), of: id, from: peer)
            try deliver(30, .blocked(claim, tags: tags(), .keyDisabled), of: id, from: peer)
            try deliver(30, .removed, of: id, from: peer)
            try deliver(30, .primaryDeleted(takeoverClaim()), of: id, from: peer)
            try propose(50, .detach(id))
            try propose(70, .takeOver(from: peer, [id]))
        }
        let replaced = try store.replicas.expiredReplacedParameters(by: now.adding(days: 99), limit: 99)
        try propose(90, .purgeReplaced(replaced.map(\.key)))
        if let last = replaced.last { try propose(50, .restoreReplaced(last.parameter.id, last.key)) }
    }

    func generateSwitchOver() throws {
        let propose = proposer(of: SwitchOverCommand.self)
        let peer = pick(Self.peerRegions)
        // A new pairing has no failed replica and no running rotation, either of which blocks a switch-over.
        try proposer(of: RegionCommand.self)(50, .removeRegion(region: peer))
        _ = try connectedPeer(peer)
        try submit(.region(.createSecret(creation(of: .of(uniqueName())), replicaRequest(peer))))
        try propose(95, .begin(target: peer))
        let id = try store.standby.activeSwitchOver()?.id ?? 0
        let report = SwitchOver.TargetReport(
            historyID: try store.replicas.region(peer)?.remoteHistoryID ?? 0, highestEpoch: number(0...5))
        try propose(95, .storeReport(id: id, phase: .quiescing, report))
        try propose(95, .fence(id: id))
        try settleDeliveries(to: peer, failing: 0)
        try propose(95, .storeReport(id: id, phase: .fenced, report))
        try propose(95, .beginHandover(id: id))
        let moving = try resources(replicatedTo: peer)
        try propose(90, .demote(id: id, moving))
        try propose(90, .complete(id: id, refusedCount: number(0...1)))
        try propose(80, .abort(id: id))

        // The peer hands the same resources back.
        try propose(80, .setIncoming(chance(80), source: peer, session: session(of: peer)))
        let handover = Handover(
            epoch: try store.replicas.promotionPlan(from: peer).epoch,
            historyID: try store.replicas.region(peer)?.localHistoryID ?? 0,
            movesHome: chance(70), resources: moving.map(\.id))
        try propose(70, .takeOver(source: peer, session: session(of: peer), handover))
        try propose(70, .endForPromotion(from: peer))
    }

    private func deliver(
        _ percent: Int, _ change: ParameterCopy<ParameterValue>.Change, of id: ParameterID, from peer: String
    ) throws {
        guard chance(percent) else { return }
        var copy = ParameterCopy(id: id, suffix: SecretReference.of("a").suffix, change: change)
        copy.header = maybe(copyHeader())
        if case .parameter(_, let suffix) = try replicationRow(of: id)?.resource { copy.suffix = suffix }
        try submit(.parameterReplicas(.deliver(from: peer, session: session(of: peer), [copy])))
    }

    private func replicationRow(of id: ParameterID) throws -> ReplicationRow? {
        guard let number = try store.parameters.parameter(id)?.parameterNumber else { return nil }
        return try store.environment.read { txn in try store.replicas.replicationRow(of: number, in: txn) }
    }

    private func resources(replicatedTo peer: String) throws -> [LocalResource] {
        var resources: [LocalResource] = []
        try store.environment.read { txn in
            try store.replicas.scanReplication(after: 0, in: txn) { resource, replication in
                if replication.replicas.contains(where: { $0.region == peer }) { resources.append(resource) }
                return resources.count < StateLimits.deliveriesPerBatchMax ? .continue : .stop
            }
        }
        return resources
    }
}

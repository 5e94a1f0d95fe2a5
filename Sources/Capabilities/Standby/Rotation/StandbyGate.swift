internal import CommandLine
internal import API
internal import Keyring
internal import LMDB
package import Logging
internal import Operator
internal import Processes
internal import Replicas
internal import Rotation
internal import Secrets
package import State
internal import Synchronization

/// Holds this node's rotations from the start of the process until each standby region has confirmed, through the
/// ``TakeoverCheckChannel``, that it has not taken over. Rules added after startup do not block rotation. Thread-safe.
///
/// A former primary is not awaited between the promotion and its rejoin, since the operator has declared it lost. It is
/// still asked, and is awaited if it answers that it has taken over again.
package final class StandbyGate: RotationGate {
    private struct Progress {
        /// For each awaited region, the log index of this process's request; nil until the request is made.
        var requestIndices: [String: UInt64]?
        /// The regions that a promotion has replaced, and that have not rejoined. Cached, since finding them may block.
        var formerPrimaries: Set<String> = []
        var isRefreshing = false
    }

    private struct Hold: RotationHold {
        let store: StateStore
        let awaitedRegions: [String]

        func awaitedRegion(for secret: SecretKey, in txn: borrowing ReadTransaction) throws -> String? {
            guard let record = try store.secrets.record(secret, in: txn) else { return nil }
            for replica in try store.replicas.replication(of: record.number, in: txn)?.replicas ?? []
            where awaitedRegions.contains(replica.region) {
                if try replica.isRuleReplica
                    || store.standby.record(.outgoing, of: replica.region, in: txn).covers(record.localResource.id)
                {
                    return replica.region
                }
            }
            return nil
        }
    }

    private static let answerTimeout = Duration.seconds(5)

    private let handle: StateHandle
    private let refreshTask: PeriodicTask
    private let progress = Mutex(Progress())

    private var store: StateStore { handle.store }

    package init(_ handle: StateHandle, logger: Logger) {
        self.handle = handle
        refreshTask = PeriodicTask("ask whether a standby has taken over", handle, logger)
    }

    /// Refreshes until every region has confirmed. That also retries the request until the cluster has a leader.
    func everySecond() {
        let isDue = progress.withLock { progress in
            guard progress.requestIndices?.isEmpty != true, !progress.isRefreshing else { return false }
            progress.isRefreshing = true
            return true
        }
        guard isDue else { return }
        Task {
            await refreshTask.runOnce { try await refresh() }
            progress.withLock { $0.isRefreshing = false }
        }
    }

    func currentHold() throws -> (any RotationHold)? {
        let requestIndices = progress.withLock { $0.requestIndices }
        guard requestIndices?.isEmpty != true else { return nil }
        let unconfirmedRegions = try standbyRegions().filter { region in
            guard let requestIndices else { return true }
            return try store.standby.takeoverCheck(with: region).confirmedIndex < requestIndices[region] ?? 0
        }
        if unconfirmedRegions.isEmpty, requestIndices != nil { progress.withLock { $0.requestIndices = [:] } }
        let awaitedRegions = try unconfirmedRegions.filter(needsConfirmation)
        return awaitedRegions.isEmpty ? nil : Hold(store: store, awaitedRegions: awaitedRegions)
    }

    func isSwitchingOver(_ secret: SecretKey, in txn: borrowing ReadTransaction) throws -> Bool {
        guard let target = try store.standby.activeSwitchOver(in: txn)?.target,
            let number = try store.secrets.record(secret, in: txn)?.number
        else { return false }
        return try store.standby.movingReplica(
            of: number, try store.replicas.replication(of: number, in: txn), to: target, in: txn)
            != nil
            && !store.rotations.hasActiveRotation(ofSecret: number, in: txn)
    }

    func replicatedSecret(withNumber number: UInt64, in txn: borrowing ReadTransaction) throws -> SecretKey? {
        try store.replicas.replicationRow(of: number, in: txn)?.resource.secret?.key
    }

    func waitForConfirmations() async throws -> [String] {
        try await refresh()
        let deadline = ContinuousClock.now + Self.answerTimeout
        while true {
            let regions = try unconfirmedRegions()
            let haveAllAnswered = try regions.allSatisfy { try store.standby.takeoverCheck(with: $0).hasTakenOver }
            if haveAllAnswered || .now >= deadline { return regions }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    func open() async throws {
        try await refresh()
        let regions = try unconfirmedRegions()
        if let region = try regions.first(where: { try store.standby.takeoverCheck(with: $0).hasTakenOver }) {
            throw CommandFailure(
                "region \(region) has answered that it has taken over, so both regions would change the same passwords; "
                    + "let it deliver its changes and rejoin it, or unpair it if it is lost for good")
        }
        for region in regions {
            let index = try store.standby.takeoverCheck(with: region).requestedIndex
            try await propose(.confirmNoTakeover(region: region, upToIndex: index))
        }
    }

    private func unconfirmedRegions() throws -> [String] {
        try standbyRegions().filter(needsConfirmation).filter { region in
            let check = try store.standby.takeoverCheck(with: region)
            return check.confirmedIndex < check.requestedIndex
        }
    }

    private func standbyRegions() throws -> [String] {
        try store.environment.read { txn in try store.standby.regionsWithRuleReplicas(in: txn) }
    }

    private func needsConfirmation(from region: String) throws -> Bool {
        try !progress.withLock { $0.formerPrimaries.contains(region) }
            || store.standby.takeoverCheck(with: region).hasTakenOver
    }

    private func refresh() async throws {
        let needsRequest = progress.withLock { $0.requestIndices == nil }
        if needsRequest { try await handle.catchUp() }
        let formerPrimaries = try await runBlocking { [store] in try store.standby.formerPrimariesAwaitingRejoin() }
        progress.withLock { $0.formerPrimaries = formerPrimaries }
        if needsRequest { try await requestTakeoverCheck() }
    }

    private func requestTakeoverCheck() async throws {
        let regions = try standbyRegions()
        if !regions.isEmpty { try await propose(.requestTakeoverCheck) }
        let indices = try regions.map { ($0, try store.standby.takeoverCheck(with: $0).requestedIndex) }
        progress.withLock { $0.requestIndices = $0.requestIndices ?? Dictionary(indices) { first, _ in first } }
    }

    private func propose(_ command: StandbyRotationCommand) async throws {
        guard try await handle.proposeAndWait(Command(command)) == .done else {
            throw CommandFailure("the cluster did not record the check of a standby region; try again")
        }
    }
}

/// Indexes the resources that this region has taken over, by their former primary. Entries have no meaningful
/// timestamp.
private struct TakenOverResource: RowGroup {
    let formerPrimary: String
    let epoch: UInt32
    /// False if the former primary may have a current replica, with which it could take over again. After a
    /// switch-over it has one from the start.
    let awaitsRejoin: Bool

    static var table: TableDescription { .replication }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let plaintext = try store.keyring.openRecord(value, table: table.name, key: key.span.bytes)
        let replication = try store.decode(store.tables.replication) {
            try ReplicationRow.replication(decoding: plaintext.span.bytes)
        }
        guard case .primary(let replicas, let former?) = replication, former.promotionEpoch > 0,
            let replica = replicas.first(where: { $0.region == former.region })
        else { return [:] }
        let awaitsRejoin =
            replica.deliveredUpToValueNumber == nil
            && (replica.status == .inProgress || replica.status == .failed(.superseded))
        let group = Self(formerPrimary: former.region, epoch: former.promotionEpoch, awaitsRejoin: awaitsRejoin)
        return [group: Timestamp(millisecondsSince1970: 0)]
    }
}

extension StandbyQueries {
    /// Returns the regions that have accepted none of the resources which the last promotion took from them. A restore
    /// or recovery resets the history ID, and then none counts, since the state may predate the rejoin.
    fileprivate func formerPrimariesAwaitingRejoin() throws -> Set<String> {
        let records = try store.replicas.regions().filter { record in
            guard let epoch = record.lastPromotion?.epoch, record.localHistoryID != 0 else { return false }
            return try store.withIndex(TakenOverResource.self) { index, _ in
                let groups = index.entries.keys.filter { $0.formerPrimary == record.region.name && $0.epoch >= epoch }
                return !groups.isEmpty && groups.allSatisfy(\.awaitsRejoin)
            }
        }
        return Set(records.map(\.region.name))
    }
}

internal import API
internal import LMDB
internal import Operator
internal import Replicas
internal import Rotation
internal import Secrets
package import State
internal import Synchronization

/// Holds this node's rotations from the start of the process until each standby region has confirmed, through the
/// ``TakeoverCheckChannel``, that it has not taken over. Rules added after startup do not block rotation. Thread-safe.
package final class StandbyGate: RotationGate {
    private struct Progress {
        /// For each awaited region, the log index of this process's request; nil until the request is made.
        var requestIndices: [String: UInt64]?
        var isRequesting = false
    }

    private struct Hold: RotationHold {
        let store: StateStore
        let awaitedRegions: [String]

        func awaitedRegion(for secret: SecretKey, in txn: borrowing ReadTransaction) throws -> String? {
            guard let record = try store.record(secret, in: txn) else { return nil }
            for replica in try store.replication(of: record.number, in: txn)?.replicas ?? []
            where awaitedRegions.contains(replica.region) {
                if try replica.isRuleReplica
                    || store.standbyRecord(.outgoing, of: replica.region, in: txn).covers(record.localResource.id)
                {
                    return replica.region
                }
            }
            return nil
        }
    }

    private let handle: StateHandle
    private let progress = Mutex(Progress())

    private var store: StateStore { handle.store }

    package init(_ handle: StateHandle) { self.handle = handle }

    /// Retries the request until the cluster has a leader.
    func everySecond() {
        let isDue = progress.withLock { progress in
            guard progress.requestIndices == nil, !progress.isRequesting else { return false }
            progress.isRequesting = true
            return true
        }
        guard isDue else { return }
        Task {
            try? await requestTakeoverCheck()
            progress.withLock { $0.isRequesting = false }
        }
    }

    func currentHold() throws -> (any RotationHold)? {
        let requestIndices = progress.withLock { $0.requestIndices }
        guard requestIndices?.isEmpty != true else { return nil }
        let awaitedRegions = try standbyRegions().filter { region in
            guard let requestIndices else { return true }
            return try store.takeoverCheck(with: region).confirmedIndex < requestIndices[region] ?? 0
        }
        guard awaitedRegions.isEmpty else { return Hold(store: store, awaitedRegions: awaitedRegions) }
        if requestIndices != nil { progress.withLock { $0.requestIndices = [:] } }
        return nil
    }

    func isSwitchingOver(_ secret: SecretKey, in txn: borrowing ReadTransaction) throws -> Bool {
        guard let target = try store.activeSwitchOver(in: txn)?.target,
            let number = try store.record(secret, in: txn)?.number
        else { return false }
        return try store.movingReplica(of: number, try store.replication(of: number, in: txn), to: target, in: txn)
            != nil
            && !store.hasActiveRotation(ofSecret: number, in: txn)
    }

    func replicatedSecret(withNumber number: UInt64, in txn: borrowing ReadTransaction) throws -> SecretKey? {
        try store.replicationRow(of: number, in: txn)?.resource.secret?.key
    }

    func unconfirmedRegions() async throws -> [String] {
        if progress.withLock({ $0.requestIndices == nil }) { try await requestTakeoverCheck() }
        return try standbyRegions().filter { region in
            let check = try store.takeoverCheck(with: region)
            return check.confirmedIndex < check.requestedIndex
        }
    }

    func open() async throws {
        let regions = try await unconfirmedRegions()
        if let region = try regions.first(where: { try store.takeoverCheck(with: $0).hasTakenOver }) {
            throw OperatorError(
                "region \(region) has answered that it has taken over, so both regions would change the same passwords; "
                    + "let it deliver its changes and rejoin it, or unpair it if it is lost for good")
        }
        for region in regions {
            let index = try store.takeoverCheck(with: region).requestedIndex
            try await propose(.confirmNoTakeover(region: region, upToIndex: index))
        }
    }

    private func standbyRegions() throws -> [String] {
        try store.environment.read { txn in try store.regionsWithRuleReplicas(in: txn) }
    }

    private func requestTakeoverCheck() async throws {
        try await handle.catchUp()
        let regions = try standbyRegions()
        if !regions.isEmpty { try await propose(.requestTakeoverCheck) }
        let indices = try regions.map { ($0, try store.takeoverCheck(with: $0).requestedIndex) }
        progress.withLock { $0.requestIndices = $0.requestIndices ?? Dictionary(indices) { first, _ in first } }
    }

    private func propose(_ command: StandbyRotationCommand) async throws {
        guard try await handle.proposeAndWait(Command(command)) == .done else {
            throw OperatorError("the cluster did not record the check of a standby region; try again")
        }
    }
}

internal import API
internal import LMDB
internal import Operator
internal import Rotation
internal import Secrets
internal import State
internal import Synchronization

/// Holds this node's rotations from the start of the process until each standby region has confirmed, through the
/// ``ContactChannel``, that it has not taken over. A rule that is added later holds nothing. Thread-safe.
final class StandbyGate: RotationGate {
    private struct Progress {
        /// For each awaited region, the log index of this process's request; nil until the request is made.
        var requestIndices: [String: UInt64]?
        var isRequesting = false
    }

    private struct Hold: RotationHold {
        let store: StateStore
        let awaitedRegions: [String]

        func awaitedRegion(for secret: SecretKey, in txn: borrowing ReadTransaction) throws -> String? {
            guard let number = try store.record(secret, in: txn)?.number else { return nil }
            return try store.replication(of: number, in: txn)?.replicas.map(\.region).first(
                where: awaitedRegions.contains)
        }
    }

    private let handle: StateHandle
    private let progress = Mutex(Progress())

    private var store: StateStore { handle.store }

    init(_ handle: StateHandle) { self.handle = handle }

    /// Retries the request until the cluster has a leader.
    func everySecond() {
        let isDue = progress.withLock { progress in
            guard progress.requestIndices == nil, !progress.isRequesting else { return false }
            progress.isRequesting = true
            return true
        }
        guard isDue else { return }
        Task {
            try? await requestContact()
            progress.withLock { $0.isRequesting = false }
        }
    }

    func currentHold() throws -> (any RotationHold)? {
        let requestIndices = progress.withLock { $0.requestIndices }
        guard requestIndices?.isEmpty != true else { return nil }
        let awaitedRegions = try store.standbyRecords(.outgoing).map(\.region).filter { region in
            guard let requestIndices else { return true }
            return try store.standbyContact(with: region).confirmedIndex < requestIndices[region] ?? 0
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

    func open() async throws {
        if progress.withLock({ $0.requestIndices == nil }) { try await requestContact() }
        for region in try store.standbyRecords(.outgoing).map(\.region) {
            let index = try store.standbyContact(with: region).requestedIndex
            try await propose(.confirmContact(region: region, upToIndex: index))
        }
    }

    private func requestContact() async throws {
        try await handle.catchUp()
        let regions = try store.standbyRecords(.outgoing).map(\.region)
        if !regions.isEmpty { try await propose(.requestContact) }
        let indices = try regions.map { ($0, try store.standbyContact(with: $0).requestedIndex) }
        progress.withLock { $0.requestIndices = $0.requestIndices ?? Dictionary(indices) { first, _ in first } }
    }

    private func propose(_ command: StandbyRotationCommand) async throws {
        guard try await handle.proposeAndWait(Command(command)) == .done else {
            throw OperatorError("the cluster did not record the contact with a standby region; try again")
        }
    }
}

import Keyring
internal import Logging
package import State

/// Deletes KMS keys whose waiting period has ended, and rotates keys whose rotation is due.
package struct KeySweeper: LeaderTask {
    private static let interval = Duration.seconds(10)

    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    package func run(with state: StateHandle) async {
        await PeriodicTask("rotate and delete KMS keys", state, logger).run(every: Self.interval) {
            try await sweep(with: state)
        }
    }

    /// Deletes or rotates every key that is due. A change that is rejected because its account changed concurrently is
    /// retried in the next sweep.
    func sweep(with state: StateHandle) async throws {
        let store = state.store
        let now = state.now
        let deletionHoldCutoff = try store.postRestoreDeletionHold(at: now)?.holdsDeletionsDueBy
        func isDue(_ key: KeyRecord) -> Bool {
            key.isRotationOrDeletionDue(at: now) && deletionHoldCutoff.map(key.isDeletionDue(by:)) != true
        }
        try await store.kms.keys(where: isDue).attemptEach { dueKey in
            guard let key = try store.kms.key(.key(dueKey.id)), isDue(key.record) else { return }
            // Read the key term before wrapping new material, so that the log entry is retired no later than the key
            // that wraps the material.
            let keyTerm = store.keyring.currentTerm
            let changes =
                key.record.state == .enabled
                ? try key.record.rotated(at: now, onDemand: false, store.keyring) : [.destroy(dueKey.id)]
            var mutation = state.mutation(
                .changeKeys(ChangeKeys(basis: key.basis, changes: changes)), in: dueKey.id.account, at: now)
            mutation.keyTerm = keyTerm
            try await state.submit(mutation).throwIfRefused()
        }
    }
}

extension KeyRecord {
    func isDeletionDue(by time: Timestamp) -> Bool {
        if case .pendingDeletion(let date) = state { date <= time } else { false }
    }

    /// Whether the key's scheduled rotation or deletion is due. As in AWS, the rotation of a disabled key waits until
    /// it is enabled.
    fileprivate func isRotationOrDeletionDue(at now: Timestamp) -> Bool {
        switch state {
        case .enabled: schedule.map { $0.nextRotationAt <= now } ?? false
        case .disabled: false
        case .pendingDeletion(let date): date <= now
        }
    }
}

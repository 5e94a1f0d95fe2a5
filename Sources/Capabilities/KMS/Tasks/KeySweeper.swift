import Keyring
internal import Logging
package import State

/// Deletes KMS keys whose waiting period has ended, and rotates keys whose rotation is due. Restarts a rotation period
/// that a wrong clock has begun in the future.
package struct KeySweeper: LeaderTask {
    private static let interval = Duration.seconds(10)

    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    package func run(with state: StateHandle) async {
        await state.waitForRevertChecks()
        await PeriodicTask("rotate and delete KMS keys", state, logger).run(every: Self.interval) {
            try await sweep(with: state)
        }
    }

    /// Deletes or rotates every key that is due. A change that is rejected because its account changed concurrently is
    /// retried in the next sweep.
    func sweep(with state: StateHandle) async throws {
        let store = state.store
        let now = state.now
        let deletionHoldCutoff = try store.deletionHold(at: now)?.holdsDeletionsDueBy
        func isDue(_ key: KeyRecord) -> Bool {
            key.isRotationOrDeletionDue(at: now) && deletionHoldCutoff.map(key.isDeletionDue(by:)) != true
        }
        let periodStart = store.steadyClock.latestTime(now)
        let mayWrite = try store.permissions().write.isAllowed
        func needsChange(_ key: KeyRecord) -> Bool {
            isDue(key) || mayWrite && key.hasFutureRotationPeriod(at: periodStart)
        }
        try await store.kms.keys(where: needsChange).attemptEach { dueKey in
            guard let key = try store.kms.key(.key(dueKey.id)), needsChange(key.record) else { return }
            // Read the key term before wrapping new material, so that the log entry is retired no later than the key
            // that wraps the material.
            let keyTerm = store.keyring.currentTerm
            var record = key.record
            let changes: [KeyChange]
            if !isDue(record) {
                record.schedule?.periodStart = periodStart
                changes = [.key(record)]
            } else if record.state == .enabled {
                changes = try record.rotated(at: now, onDemand: false, store.keyring)
            } else {
                changes = [.destroy(dueKey.id)]
            }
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

    fileprivate func hasFutureRotationPeriod(at now: Timestamp) -> Bool {
        state == .enabled && schedule.map { $0.periodStart > now.adding(days: 1) } == true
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

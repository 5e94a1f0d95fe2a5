import Keyring
internal import Logging
package import State

/// Deletes the KMS keys whose window has ended, and gives new material to those whose rotation is due.
package struct KeySweeper: LeaderTask {
    private static let pause = Duration.seconds(10)

    private let logger: Logger

    init(logger: Logger) { self.logger = logger }

    package func run(with state: StateHandle) async {
        while !Task.isCancelled {
            do { try await sweep(with: state) } catch { logger.warning("KMS keys that are due cannot be read", metadata: ["error": "\(error)"]) }
            await state.rest(Self.pause)
        }
    }

    /// What is refused, because somebody has changed its account meanwhile, is looked at again in the next sweep.
    func sweep(with state: StateHandle) async throws {
        let (store, now) = (state.store, state.now)
        let held = try store.deletionHold(at: now)?.through
        func isDue(_ key: KeyRecord) -> Bool { key.isDue(at: now) && held.map(key.isDeleted(by:)) != true }
        for due in try store.keys(where: isDue) where !Task.isCancelled {
            guard let key = try store.key(.key(due.id)), isDue(key.record) else { continue }
            // Read before new material is wrapped, so that the entry is retired no later than the key around that material.
            let term = store.keyring.currentTerm
            let changes = key.record.state == .enabled ? try key.record.rotated(at: now, onDemand: false, store.keyring) : [.destroy(due.id)]
            var mutation = state.mutation(.changeKeys(ChangeKeys(basis: key.basis, changes: changes)), in: due.id.account, at: now)
            mutation.keyTerm = term
            _ = try? await state.submit(mutation)
        }
    }
}

extension KeyRecord {
    func isDeleted(by time: Timestamp) -> Bool { if case .pendingDeletion(let date) = state { date <= time } else { false } }

    /// As in AWS, the rotation of a disabled key waits until it is enabled.
    fileprivate func isDue(at now: Timestamp) -> Bool {
        switch state {
        case .enabled: schedule.map { $0.next <= now } ?? false
        case .disabled: false
        case .pendingDeletion(let date): date <= now
        }
    }
}

internal import LMDB
package import Replicas
package import State

/// What resuming a region does with each change that only that region has.
package struct ResumeChanges: Equatable, Sendable {
    /// The changes that the restored cluster adopts.
    package var taken: [Difference] = []
    /// The changes that it reverts or goes without. The operator must accept them.
    package var lost: [Difference] = []
    /// The differences that lose nothing, such as a key that stays revoked.
    package var notes: [Difference] = []

    package init() {}

    /// - Parameter differences: The result of a comparison with `region` for a resume.
    package init(_ differences: [Difference], with region: String, _ policy: ResumeHold.Policy, in store: StateStore)
        throws
    {
        try store.environment.read { txn in
            let removals = try store.recovery.queuedRemovals(for: region, in: txn)
            let newIdentities = try store.recovery.identitiesCreatedSinceRevert(in: txn)
            func canTake(_ difference: Difference, in txn: borrowing ReadTransaction) throws -> Bool {
                guard let resource = difference.resource else {
                    guard let account = difference.account, !difference.effects.contains(.noRootKey) else {
                        return false
                    }
                    return try difference.owner?.hasSuffix(":root") == true
                        ? difference.change != .deleted
                        : store.sharedAccounts.canTake(difference.accountVersion, of: account, in: txn)
                }
                return try store.recovery.canTakeItem(
                    difference, from: region, removals: removals[resource.nameKey] ?? [], in: txn)
            }
            for difference in differences {
                // Skips identities that were taken from a third region after the comparison.
                if difference.isLoss, let version = difference.accountVersion, let account = difference.account,
                    difference.owner?.hasSuffix(":root") != true,
                    try store.sharedAccounts.includes(version, of: account, in: txn)
                {
                    continue
                }
                let isOrphan = difference.change == .created && difference.resource != nil
                if !difference.isLoss || isOrphan && policy == .leaveOrphans {
                    notes.append(difference)
                } else if policy == .takeNewer, try canTake(difference, in: txn) {
                    taken.append(difference)
                } else if difference.change == .deleted, newIdentities.contains(difference.name) {
                    var note = difference
                    note.effects = []
                    notes.append(note)
                } else {
                    lost.append(difference)
                }
            }
        }
        let takenRootKeys = taken.filter { $0.change == .created && $0.owner?.hasSuffix(":root") == true }
        let accountsWithKey = Set(takenRootKeys.map(\.account))
        notes.removeAll { $0.effects == [.noRootKey] && accountsWithKey.contains($0.account) }
        let takenNames = Set(taken.map(\.name))
        notes.removeAll { $0.effects == [.kmsKeyMissing] && !takenNames.contains($0.name) }
    }
}

extension RecoveryQueries {
    /// Whether the region's item is newer than the local one, and taking it reverts no local change.
    ///
    /// - Parameter removals: The queued removals of items with that name.
    fileprivate func canTakeItem(
        _ difference: Difference, from region: String, removals: [DeliveryRow], in txn: borrowing ReadTransaction
    ) throws -> Bool {
        // A final deletion is never replayed, since the restore may have been made to revert it.
        guard let resource = difference.resource, difference.change != .deleted,
            !removals.contains(where: { $0.resource == resource })
        else { return false }
        let position = difference.position ?? .unknown
        let timeline = try store.timeline(in: txn)
        guard let number = try lastChange(of: resource, in: txn)?.number else {
            let sharedIndex = try lastIndex(precedingReplicaAt: position, in: txn)
            return removals.allSatisfy { $0.resource.kind != resource.kind || $0.logIndex <= sharedIndex }
        }
        guard try restoredState(of: resource, forReplicaAt: position, in: txn) != .protected else { return false }
        if position.index != .max, timeline.descends(from: position.timeline) { return !timeline.includes(position) }
        // The position proves nothing. The replica is newer if it has unknown versions, or had got all local changes.
        let status = try store.replicas.replication(of: number, in: txn)?.replicas.first { $0.region == region }?.status
        let isQueued = try store.replicas.deliveryRow(to: region, number, in: txn) != nil
        return difference.versions != nil || status == .inSync && !isQueued
    }

    fileprivate func queuedRemovals(for region: String, in txn: borrowing ReadTransaction) throws
        -> [ResourceKey: [DeliveryRow]]
    {
        var removals: [ResourceKey: [DeliveryRow]] = [:]
        for kind in [ReplicatedResource.Kind.secret, .parameter] {
            try store.replicas.forEachDelivery(to: region, of: kind, in: txn) { _, row in
                switch row.kind {
                case .removed, .primaryDeleted: removals[row.resource.nameKey, default: []].append(row)
                default: break
                }
                return .continue
            }
        }
        return removals
    }
}

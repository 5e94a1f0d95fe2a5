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
            let removedNames = try store.namesAwaitingRemoval(from: region, in: txn)
            func canTake(_ difference: Difference, in txn: borrowing ReadTransaction) throws -> Bool {
                guard let resource = difference.resource else {
                    guard let account = difference.account, !difference.effects.contains(.noRootKey) else {
                        return false
                    }
                    return try difference.owner?.hasSuffix(":root") == true
                        ? difference.change != .deleted : store.canTake(difference.accountVersion, of: account, in: txn)
                }
                // A deletion is never replayed, since the restore may have been made to revert it.
                guard difference.change != .deleted else { return false }
                let state = try store.restoredState(of: resource, in: txn)
                return state == .absent ? !removedNames.contains(resource.nameKey) : state != .protected
            }
            for difference in differences {
                let isOrphan = difference.change == .created && difference.resource != nil
                if !difference.isLoss || isOrphan && policy == .leaveOrphans {
                    notes.append(difference)
                } else if policy == .takeNewer, try canTake(difference, in: txn) {
                    taken.append(difference)
                } else {
                    lost.append(difference)
                }
            }
        }
    }
}

extension StateStore {
    /// The names of the items that were deleted here since the restore.
    fileprivate func namesAwaitingRemoval(from region: String, in txn: borrowing ReadTransaction) throws
        -> Set<ResourceKey>
    {
        var names: Set<ResourceKey> = []
        let forkIndex = try timeline(in: txn).parent?.index ?? 0
        for kind in [ReplicatedResource.Kind.secret, .parameter] {
            try forEachDelivery(to: region, of: kind, in: txn) { _, row in
                switch row.kind {
                case .removed, .primaryDeleted: if row.logIndex > forkIndex { names.insert(row.resource.nameKey) }
                default: break
                }
                return .continue
            }
        }
        return names
    }
}

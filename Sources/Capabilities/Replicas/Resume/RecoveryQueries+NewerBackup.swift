internal import ByteCodec
internal import Keyring
internal import LMDB
internal import State

/// Tells whether a reverted cluster's lost history went further than what regions have received of it (regions.md
/// R29). The store is that history's newest state, from the backup. A difference holds no policy, so positions decide.
extension RecoveryQueries {
    /// Returns what the cluster will still lack once it has taken the regions' changes.
    ///
    /// - Parameter lost: What it lacks now.
    package func losses(_ lost: [Difference], afterTaking taken: [Difference]) throws -> [Difference] {
        guard !taken.isEmpty else { return lost }
        let current = try store.environment.read { txn in
            let identityChanges = try identityChangeIndexes(in: txn)
            return Dictionary(
                grouping: try taken.filter { try !mayHaveChange(after: $0, identityChanges, in: txn) }, by: \.subject)
        }
        var losses = lost.filter { loss in current[loss.subject]?.contains { $0.covers(loss) } != true }
        var listed = Set(losses.map(\.subject))
        // A later change may have undone the region's, so that the backup equals the cluster.
        for change in taken where current[change.subject] == nil && listed.insert(change.subject).inserted {
            losses.append(
                Difference(
                    type: change.type, name: change.name, owner: change.owner, change: .changed,
                    attributes: ["possibly undone after the region received it"], effects: [.accessMayWiden]))
        }
        return losses
    }

    /// Returns the regions for which a change after the entry at `index` is still queued.
    package func regionsLackingChanges(after index: UInt64) throws -> [String] {
        try store.environment.read { txn in
            try store.replicas.regions(in: txn).map(\.region.name).filter { region in
                var isLacking = false
                for pending in try store.sharedAccounts.pending(for: region, in: txn) {
                    guard let version = try store.sharedAccounts.accountVersion(of: pending.account, in: txn) else {
                        continue
                    }
                    if version.region == store.scope.region, version.position.index > index { return true }
                }
                for kind in [ReplicatedResource.Kind.secret, .parameter] where !isLacking {
                    try store.replicas.forEachDelivery(to: region, of: kind, in: txn) { _, row in
                        switch row.kind {
                        case .removed, .primaryDeleted: isLacking = row.logIndex > index
                        case .changed, .behind:
                            isLacking = try lastChange(of: row.resource, in: txn)?.changeIndex ?? 0 > index
                        default: break
                        }
                        return isLacking ? .stop : .continue
                    }
                }
                return isLacking
            }
        }
    }

    private func mayHaveChange(
        after change: Difference, _ identityChanges: [String: UInt64], in txn: borrowing ReadTransaction
    ) throws -> Bool {
        let timeline = try store.timeline(in: txn)
        if let resource = change.resource {
            guard let position = change.position, position.index != .max, timeline.includes(position) else {
                return true
            }
            // A missing item was deleted, unless the backup ends before the region's state.
            let lastIndex = try store.position(in: txn).appliedIndex
            return try lastChange(of: resource, in: txn)?.changeIndex ?? lastIndex > position.index
        }
        if change.owner?.hasSuffix(":root") == true {
            return try store.accessKey(change.name, in: txn)?.isActive == false
        }
        guard let account = change.account else { return true }
        guard let own = try store.sharedAccounts.accountVersion(of: account, in: txn), own != change.accountVersion
        else { return false }
        guard let version = change.accountVersion, version.region == store.scope.region,
            timeline.includes(version.position)
        else { return true }
        guard own.region == version.region else { return true }
        guard own.position.index > version.position.index else { return false }
        guard let index = identityChanges[change.owner ?? change.name] else { return change.change != .deleted }
        return index > version.position.index
    }

    /// Returns the log index of each identity's last change, by its name in a ``Difference``.
    private func identityChangeIndexes(in txn: borrowing ReadTransaction) throws -> [String: UInt64] {
        var indexes: [String: UInt64] = [:]
        let table = store.tables.identities
        try table.raw.forEach(in: txn) { key, sealed in
            let content = try store.keyring.openRecord(sealed, table: table.name, key: key)
            if let name = try store.comparisons.summary(ofIdentity: content, at: key.withUnsafeBytes { [UInt8]($0) })?
                .name
            {
                indexes[name] = max(indexes[name] ?? 0, store.keyring.recordRevision(sealed) ?? .max)
            }
            return .continue
        }
        return indexes
    }
}

extension Difference {
    /// Whether this change has the newest version of `loss`, and its kinds of revocation.
    fileprivate func covers(_ loss: Difference) -> Bool {
        let revocations = Set(loss.effects).intersection([.accessMayWiden, .deletionReverted, .accessKeyRevived])
        return revocations.isSubset(of: effects) && loss.versions?.last.map { versions?.contains($0) == true } != false
    }
}

internal import API
import ByteCodec
package import LMDB
package import Secrets
package import State

/// A secret's rotation, with everything needed to report its status.
package struct RotationReport: Sendable {
    package let record: SecretRecord
    package let rotation: SecretRotation
    package let invocation: Invocation?
    /// Why all rotations of the cluster are paused, as after a restore; nil if they are not.
    let clusterHold: ClusterPermissions.Hold?

    package var isClusterPaused: Bool { clusterHold != nil }
}

/// Counts of the rotations that need an operator's attention.
package struct RotationProblemCounts: Sendable {
    /// Rotations that have failed, are stuck, or were abandoned after the database got the new password.
    package var failingCount = 0
    /// Secrets whose window has closed without a rotation.
    package var overdueCount = 0
}

extension StateStore {
    package var rotations: RotationQueries { RotationQueries(store: self) }
}

/// Reads secrets' rotations and their alarms.
package struct RotationQueries: Sendable {
    package let store: StateStore

    package func report(of record: SecretRecord) throws -> RotationReport {
        try store.environment.read { txn in
            let rotation = try rotation(of: record, in: txn)
            var currentInvocation: Invocation?
            if let key = rotation.invocation ?? rotation.check?.invocation {
                currentInvocation = try store.functions.invocation(key, in: txn)
            }
            return RotationReport(
                record: record, rotation: rotation, invocation: currentInvocation,
                clusterHold: try store.workPermissions(in: txn).rotate.hold)
        }
    }

    package func problemCounts(at now: Timestamp) throws -> RotationProblemCounts {
        try store.withIndex(RotationGroup.self) { index, _ in
            var counts = RotationProblemCounts()
            let stuckCutoff = now.adding(milliseconds: -StateLimits.invocationWaitMilliseconds)
            for (group, entries) in index.entries {
                switch group.kind {
                case .failing: counts.failingCount += entries.count
                case .inProgress: counts.failingCount += index.entries(of: group, before: stuckCutoff).count
                case .scheduled: counts.overdueCount += index.entries(of: group, before: now).count
                case .loginDiffers, .unscheduled, .loginRefused, .loginUnchecked, .loginCheckPending, .dormant,
                    .dormantAtPrimary,
                    .passwordNotCurrent, .lockedOut:
                    break
                }
            }
            return counts
        }
    }

    /// Returns an account's secrets whose login is refused or differs, or whose rotation is failing, stuck or overdue, in that order.
    ///
    /// - Returns: The secrets, and whether any were left out. A secret is left out if it exceeds `limit`, or if its
    ///   rotation has neither an alarm nor an invocation from which to resolve the ARN.
    func secretsWithProblems(of account: AccountID, at now: Timestamp, limit: Int, through items: ItemGate) throws -> (
        secrets: [SecretARN], hasMore: Bool
    ) {
        let (secrets, hasMore) = try store.withIndex(RotationGroup.self) { index, txn in
            let stuckCutoff = now.adding(milliseconds: -StateLimits.invocationWaitMilliseconds)
            let groups = [
                (index.entries[RotationGroup(kind: .lockedOut, account: account)] ?? [])[...],
                (index.entries[RotationGroup(kind: .loginDiffers, account: account)] ?? [])[...],
                (index.entries[RotationGroup(kind: .failing, account: account)] ?? [])[...],
                index.entries(of: RotationGroup(kind: .inProgress, account: account), before: stuckCutoff),
                index.entries(of: RotationGroup(kind: .scheduled, account: account), before: now),
            ]
            var seen: Set<[UInt8]> = []
            let rows = groups.flatMap { $0.prefix(limit + 1) }.map(\.key).filter { seen.insert($0).inserted }
            var secrets: [SecretARN] = []
            for row in rows.prefix(limit) {
                if let arn = try rotationWithARN(row: row, of: account, in: txn)?.arn { secrets.append(arn) }
            }
            return (secrets, secrets.count < rows.count)
        }
        return (try secrets.filter { try items.includes(ItemSelector(.secret, $0.secretKey.resource)) }, hasMore)
    }

    package func rotation(of secretNumber: UInt64, in txn: borrowing some Transaction & ~Copyable) throws
        -> SecretRotation?
    {
        // Avoids the allocation of a `RowKey`, since every change of a secret probes this table.
        let table = store.tables.rotations
        guard let row = try store.open(table, key: StateKeys.number(secretNumber).span.bytes, in: txn) else {
            return nil
        }
        return try store.decode(table) { try SecretRotation(decoding: row.span.bytes) }
    }

    /// Returns the secret's rotation, or an empty one if none is stored.
    func rotation(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> SecretRotation {
        try rotation(of: record.number, in: txn)
            ?? SecretRotation(currentVersion: record.version(labelled: .current)?.id)
    }
}

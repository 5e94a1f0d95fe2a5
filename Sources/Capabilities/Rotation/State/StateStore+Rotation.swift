import ByteCodec
package import LMDB
package import Secrets
package import State

/// A secret's rotation, with all that tells where it stands.
package struct RotationReport: Sendable {
    package let record: SecretRecord
    package let rotation: SecretRotation
    package let invocation: Invocation?
    /// See ``RestorePause``.
    package let isClusterPaused: Bool
}

/// How many rotations need somebody to look at them.
package struct RotationTroubles: Sendable {
    /// A rotation has failed, stands still, or was given up when the database had its password already.
    package var failing = 0
    /// The window has closed without a rotation.
    package var overdue = 0
}

extension StateStore {
    package func rotationReport(of record: SecretRecord) throws -> RotationReport {
        try environment.read { txn in
            let rotation = try rotation(of: record, in: txn)
            var step: Invocation?
            if let key = rotation.invocation ?? rotation.check?.invocation { step = try invocation(key, in: txn) }
            return RotationReport(record: record, rotation: rotation, invocation: step, isClusterPaused: try areRotationsPaused(in: txn))
        }
    }

    package func rotationTroubles(at now: Timestamp) throws -> RotationTroubles {
        try withIndex(RotationGroup.self) { index, _ in
            var troubles = RotationTroubles()
            let stillSince = now.adding(milliseconds: -Limits.invocationWaitMilliseconds)
            for (group, entries) in index.entries {
                switch group.kind {
                case .failing: troubles.failing += entries.count
                case .underWay: troubles.failing += index.entries(of: group, before: stillSince).count
                case .scheduled: troubles.overdue += index.entries(of: group, before: now).count
                }
            }
            return troubles
        }
    }

    /// The secrets of an account whose rotation fails, stands still or is overdue, in that order.
    ///
    /// - Returns: Also whether there are others: beyond the limit, or without a name; see ``namedRotation(row:of:in:)``.
    func troubledRotations(of account: AccountID, at now: Timestamp, limit: Int) throws -> (secrets: [SecretARN], hasMore: Bool) {
        try withIndex(RotationGroup.self) { index, txn in
            let stillSince = now.adding(milliseconds: -Limits.invocationWaitMilliseconds)
            let groups = [
                (index.entries[RotationGroup(kind: .failing, account: account)] ?? [])[...],
                index.entries(of: RotationGroup(kind: .underWay, account: account), before: stillSince),
                index.entries(of: RotationGroup(kind: .scheduled, account: account), before: now),
            ]
            var known: Set<[UInt8]> = []
            let rows = groups.flatMap { $0.prefix(limit + 1) }.map(\.key).filter { known.insert($0).inserted }
            var secrets: [SecretARN] = []
            for row in rows.prefix(limit) {
                if let arn = try namedRotation(row: row, of: account, in: txn)?.arn { secrets.append(arn) }
            }
            return (secrets, secrets.count < rows.count)
        }
    }

    package func rotation(of number: UInt64, in txn: borrowing some Transaction & ~Copyable) throws -> SecretRotation? {
        try open(tables.rotations, key: StateKeys.number(number).span.bytes, in: txn).map(rotation(in:))
    }

    /// An empty one for a secret that has none.
    func rotation(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> SecretRotation {
        try rotation(of: record.number, in: txn) ?? SecretRotation(current: record.version(labelled: .current)?.id)
    }

    func rotation(in row: [UInt8]) throws -> SecretRotation {
        try decode(tables.rotations) { try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try reader.rotation() } }
    }
}

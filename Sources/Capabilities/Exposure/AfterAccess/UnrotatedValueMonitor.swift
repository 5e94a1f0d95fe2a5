internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// Ends the finding of a known value when the value is replaced, and raises it again when the value returns.
struct UnrotatedValueMonitor: Sendable {
    /// How long a replaced value is watched.
    private static let replacedValueDays = 400

    /// The change index at which each wholly or partly replaced value was last compared, by row key.
    /// Comparing decrypts all versions.
    private var comparedIndexes: [[UInt8]: UInt64] = [:]

    /// Returns the commands that bring the rows up to date. A row or a value that cannot be read stays as it is.
    mutating func updates(in store: StateStore, at now: Timestamp) throws -> [UnrotatedValueCommand] {
        let keys = try store.withIndex(UnrotatedGroup.self) { index, _ in index.entries.values.joined().map(\.key) }
        return keys.compactMap { try? update(ofRowAt: $0, in: store, at: now) }
    }

    /// - Returns: Nil if the row is up to date.
    private mutating func update(ofRowAt key: [UInt8], in store: StateStore, at now: Timestamp)
        throws -> UnrotatedValueCommand?
    {
        guard var row = try store.get(RowKey<UnrotatedValue>(stored: key)) else { return nil }
        let comparedIndex = comparedIndexes.removeValue(forKey: key)
        guard let replacedAt = row.replacedAt else {
            let index = row.isPartial ? try store.exposure.lastChange(of: row)?.index : nil
            let isUnchanged = index != nil && index == comparedIndex
            let state = isUnchanged ? .partlyChanged : try store.exposure.exposedValue(row.arn, row.accessed)?.state
            guard let state else {
                row.replacedAt = store.steadyClock.latestTime(now)
                return .put(row)
            }
            guard row.isPartial != (state == .partlyChanged) else {
                comparedIndexes[key] = index
                return nil
            }
            row.isPartial.toggle()
            return .put(row)
        }
        if now >= replacedAt.adding(days: Self.replacedValueDays), try store.permissions(at: now).pruneByAge.isAllowed {
            return .remove(arn: row.arn)
        }
        guard let change = try store.exposure.lastChange(of: row) else { return nil }
        guard change.index != comparedIndex, let history = try store.exposure.valueHistory(of: row.arn),
            let returned = row.returned(in: history, mayBeUndone: change.mayUndoReplacement)
        else {
            comparedIndexes[key] = change.index
            return nil
        }
        return .put(returned)
    }
}

extension UnrotatedValue {
    /// Returns the row as a finding if a known value works again.
    ///
    /// - Parameter mayBeUndone: Whether an undo wrote the current version. It may then have a known value whose own
    ///   version is gone, and counts as known.
    func returned(in history: ValueHistory, mayBeUndone: Bool) -> UnrotatedValue? {
        // A parameter that was deleted and created again reuses its version numbers.
        var knownIDs = history.versions.filter {
            $0.value != nil && versionIDs.contains($0.id) && (isSecret || $0.createdAt <= since)
        }.map(\.id)
        if mayBeUndone, knownIDs.count < versionIDs.count { knownIDs += history.versions.filter(\.isCurrent).map(\.id) }
        var row = self
        row.versionIDs = Set(knownIDs).sorted()
        guard !knownIDs.isEmpty, let value = ExposedValue(row.accessed, of: history) else { return nil }
        row.reason = "it was put back after its replacement"
        row.isPartial = value.state == .partlyChanged
        row.replacedAt = nil
        return row
    }
}

extension ExposureQueries {
    /// - Returns: Nil if the secret or parameter does not exist.
    fileprivate func lastChange(of row: UnrotatedValue) throws -> (index: UInt64, mayUndoReplacement: Bool)? {
        try store.environment.read { txn in
            if let key = secretKey(of: row.arn) {
                guard let record = try store.secrets.record(key, in: txn) else { return nil }
                // An undo never goes back beyond a rotation.
                let isRotated =
                    try store.rotations.rotation(of: record.number, in: txn)?.lastRotatedAt ?? row.since > row.since
                return (
                    record.changeIndex,
                    !isRotated && record.version(labelled: .current)?.author == SecretVersion.undoAuthor
                )
            }
            guard let id = ParameterID(arn: row.arn), let summary = try store.parameters.summary(id, in: txn) else {
                return nil
            }
            return (summary.changeIndex, summary.author == SecretVersion.undoAuthor)
        }
    }
}

internal import ByteCodec
internal import KMS
package import LMDB
package import State

/// Writes replicas of parameters. The caller has decided that the sender is the primary, so no observer is asked.
extension Transition {
    /// How a local parameter's versions relate to those of its primary.
    package enum ParameterHistoryMatch {
        /// The primary has the local current version.
        case contained
        /// The primary has dropped or lost the version with that number.
        case unknown
        /// The primary has another version with that number, or has not reached the number.
        case diverged
    }

    package func compareHistory(
        of id: ParameterID, to content: ParameterContent<ParameterValue>, in txn: borrowing WriteTransaction
    ) throws -> ParameterHistoryMatch {
        guard let local = try store.parameters.parameter(id, in: txn)?.currentVersion else { return .contained }
        guard local.number <= content.versionNumber else { return .diverged }
        let createdAt =
            local.number == content.versionNumber
            ? content.currentVersion.createdAt : content.history.first { $0.number == local.number }?.createdAt
        return createdAt.map { $0 == local.createdAt ? .contained : .diverged } ?? .unknown
    }

    /// Whether the content's tier has room, counting the slot of a local parameter with that name as free.
    package func hasRoom(
        for content: ParameterContent<ParameterValue>, as id: ParameterID, in txn: borrowing WriteTransaction
    ) throws -> Bool {
        let tier = content.currentVersion.settings.tier
        if try store.parameters.parameter(id, in: txn)?.currentVersion.settings.tier == tier { return true }
        return try store.parameters.counts(of: id.account, in: txn)[tier] < tier.parametersMax
    }

    /// Creates or updates a replica, whose history must not have diverged. Versions that have not arrived yet get
    /// placeholder rows.
    ///
    /// - Returns: The replica's resource number.
    package mutating func storeReplica(
        _ content: ParameterContent<ParameterValue>, as id: ParameterID, in txn: inout WriteTransaction
    ) throws -> UInt64 {
        let previous = try store.parameters.parameter(id, in: txn)
        try updateCounts(
            in: id.account, from: previous?.currentVersion.settings.tier, to: content.currentVersion.settings.tier,
            in: &txn)
        var record =
            previous
            ?? ParameterRecord(
                id: id, parameterNumber: takeResourceNumber(), changeIndex: index, changedAt: mutation.at,
                currentVersion: content.currentVersion, labels: [], tags: [])
        // A version that is already under the right key keeps its ciphertext, so a repeated delivery changes nothing.
        if record.currentVersion.number != content.versionNumber
            || record.currentVersion.value.generation?.key != content.currentVersion.value.generation?.key
        {
            record.currentVersion = content.currentVersion
        }
        record.labels = content.labels
        if let previous, previous.tags != content.tags { recordFormerState(of: previous, in: txn) }
        record.tags = content.tags
        let notifiesWatchers = record != previous || !content.olderVersions.isEmpty
        record.currentVersion.policies = content.currentVersion.policies

        let number = record.parameterNumber
        for version in previous?.retainedVersions.dropLast() ?? [] where !record.retainedVersions.contains(version) {
            try delete(tables.parameterVersions, key: OlderVersion.key(of: number, version).span.bytes, in: &txn)
        }
        for version in record.retainedVersions.dropLast() {
            if let received = content.olderVersions.first(where: { $0.number == version }) {
                try writeOlderVersion(received, of: record, in: &txn)
            } else if let previous, version == previous.currentVersion.number {
                try writeOlderVersion(previous.currentVersion, of: record, in: &txn)
            } else if version > previous?.currentVersion.number ?? 0 {
                try seal(tables.parameterVersions, key: OlderVersion.key(of: number, version).span.bytes, in: &txn) {
                    $0.write(raw: OlderVersion.lostRow)
                }
            }
        }
        if notifiesWatchers { markChanged(&record) }
        if record != previous { try writeRow(record, in: &txn) }
        return number
    }

    /// Whether the command that is being applied has changed the parameter.
    package func hasChangedParameter(_ id: ParameterID, in txn: borrowing WriteTransaction) throws -> Bool {
        try store.parameters.parameter(id, in: txn)?.changeIndex == index
    }

    package mutating func setReplicaTags(_ tags: [Tag], of id: ParameterID, in txn: inout WriteTransaction) throws {
        guard var record = try store.parameters.parameter(id, in: txn), record.tags != tags else { return }
        recordFormerState(of: record, in: txn)
        record.tags = tags
        markChanged(&record)
        try writeRow(record, in: &txn)
    }

    /// Makes these versions of a replica unreadable, and all others readable.
    package mutating func setWithheldVersions(_ numbers: [Int64], of id: ParameterID, in txn: inout WriteTransaction)
        throws
    {
        guard var record = try store.parameters.parameter(id, in: txn), record.withheldVersions != numbers else {
            return
        }
        record.withheldVersions = numbers
        markChanged(&record)
        try writeRow(record, in: &txn)
    }

    /// Starts or stops the enforcement of a parameter's policies, which is the job of the primary alone.
    package mutating func setEnforcesPolicies(_ isEnforced: Bool, of id: ParameterID, in txn: inout WriteTransaction)
        throws
    {
        guard try store.parameters.parameter(id, in: txn)?.currentVersion.policies.isEmpty == false else { return }
        try setPolicyIndexRow(isEnforced, of: id, in: &txn)
    }
}

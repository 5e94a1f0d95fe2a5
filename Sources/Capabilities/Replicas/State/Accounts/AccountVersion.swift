package import ByteCodec
package import LMDB
package import State

/// The log entry in which a home last changed an account's identities. It tells a restored home whether another
/// region has newer ones. Since ``FeatureLevel/v0_11``.
package struct AccountVersion: Equatable, Sendable {
    /// Needed besides the timeline, since the first timelines of all clusters have the same ID.
    var region: String
    var position: TimelinePosition
    /// Whether the identities have not changed since they were shared, or since the upgrade. The position is then the
    /// one at which the home sent them.
    var isInitial = false

    package static func initial(in store: StateStore) throws -> AccountVersion {
        let position = TimelinePosition(timeline: try store.timeline().id, index: try store.committedIndex())
        return AccountVersion(region: store.scope.region, position: position, isInitial: true)
    }
}

extension AccountVersion: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            region: try reader.regionName(), position: try reader.timelinePosition(), isInitial: try reader.flag())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(region)
        bytes.write(position)
        bytes.write(isInitial)
    }
}

extension SharedAccountQueries {
    /// Returns nil if the version is unknown.
    package func accountVersion(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> AccountVersion?
    {
        try store.get(CurrentAccountVersion.key(of: account), in: txn)?.value
    }

    /// Returns nil unless the identities last arrived from a home that records its revocations.
    func receivedAccountVersion(of account: AccountID, in txn: borrowing some Transaction & ~Copyable) throws
        -> AccountVersion?
    {
        try store.get(ReceivedAccountVersion.key(of: account), in: txn)?.value
    }

    /// Whether the account's identities here descend from those with the given version. False if that is unknown.
    package func includes(
        _ version: AccountVersion?, of account: AccountID, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        guard let version else { return false }
        // An initial version precedes every recorded one, unless this region sent it after the time of its backup.
        if version.isInitial {
            guard try accountVersion(of: account, in: txn) != nil else { return false }
            if version.region != store.scope.region { return true }
        }
        if let received = try receivedAccountVersion(of: account, in: txn),
            received.region == version.region, received.position.timeline == version.position.timeline,
            received.position.index >= version.position.index
        {
            return true
        }
        return try version.region == store.scope.region && store.timeline(in: txn).includes(version.position)
    }

    /// Whether a restored home loses none of its own changes by taking the identities with this version.
    package func canTake(
        _ version: AccountVersion?, of account: AccountID, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        let timeline = try store.timeline(in: txn)
        guard let local = try accountVersion(of: account, in: txn) else {
            if let version, !version.isInitial { return try !includes(version, of: account, in: txn) }
            // Neither side has recorded a change, so only the queue shows whether this one may be ahead.
            return try !store.rows(StoredPendingAccount.all, in: txn).contains { $0.value.account == account }
        }
        guard let version, try !includes(version, of: account, in: txn) else { return false }
        guard local.region == store.scope.region else { return true }
        // A survivor's uncommitted entries may go further than the version, and may have been acknowledged.
        if try store.recoveryRecord(in: txn) != nil, version.region == local.region,
            version.position.timeline == local.position.timeline, version.position.index < local.position.index
        {
            return false
        }
        // A change on a timeline that forked from the version's is not part of that version.
        let laterAncestors = timeline.ancestors.map(\.timeline).drop {
            version.region != store.scope.region || $0 != version.position.timeline
        }.dropFirst()
        return local.position.timeline != timeline.id && !laterAncestors.contains(local.position.timeline)
    }
}

extension Transition {
    mutating func advanceAccountVersion(in txn: inout WriteTransaction) throws {
        let position = TimelinePosition(timeline: try store.timeline(in: txn).id, index: index)
        let version = AccountVersion(region: store.scope.region, position: position)
        try put(CurrentAccountVersion(value: version), at: CurrentAccountVersion.key(of: mutation.account), in: &txn)
    }

    /// Assigns to a reverted cluster's new timeline the changes that it made before it noticed the revert.
    mutating func moveAccountVersionsPastFork(in txn: inout WriteTransaction) throws {
        let timeline = try store.timeline(in: txn)
        for key in try store.keys(CurrentAccountVersion.all, in: txn) {
            guard var version = try store.get(key, in: txn)?.value, version.region == store.scope.region,
                version.position.timeline == timeline.parent?.timeline, !timeline.includes(version.position)
            else { continue }
            version.position.timeline = timeline.id
            try put(CurrentAccountVersion(value: version), at: key, in: &txn)
        }
    }

    mutating func saveReceivedVersion(_ version: AccountVersion?, in txn: inout WriteTransaction) throws {
        let account = mutation.account
        if let version {
            try put(CurrentAccountVersion(value: version), at: CurrentAccountVersion.key(of: account), in: &txn)
            try put(ReceivedAccountVersion(value: version), at: ReceivedAccountVersion.key(of: account), in: &txn)
        } else {
            try delete(CurrentAccountVersion.key(of: account), in: &txn)
            try delete(ReceivedAccountVersion.key(of: account), in: &txn)
        }
    }
}

internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// Infers earlier states from the versions that the cluster still has, for an undo without a backup.
struct VersionHistory: ChangeHistory {
    static let limits =
        "only the version history is used, so deleted items, moved labels and secrets' descriptions cannot be restored, "
        + "and deletions are listed only for two days. A secret returns to the newest version that it had then"
    /// The longest pause that is expected between two writes of a restore.
    private static let restoreGapMillisecondsMax: Int64 = 10_000

    let currentState: StateStore
    let items: [ItemID]
    let selection: UndoSelection
    private let deletedItems: Set<ItemID>
    /// The replicas that were removed and can still be restored, with their primary's region.
    private let removedReplicas: [ItemID: String]

    init(_ selection: UndoSelection, in store: StateStore) throws {
        self.selection = selection
        currentState = store
        var deletedItems: Set<ItemID> = []
        for account in try store.accounts() {
            try store.environment.read { txn in
                try store.forEachRemoved(ChangedSecret.self, of: account, in: txn) { _, secret in
                    let key = SecretKey(account: account, name: secret.arn.name)
                    if secret.changedAt > selection.since { deletedItems.insert(.secret(key)) }
                    return .continue
                }
                try store.forEachRemoved(ChangedParameter.self, of: account, in: txn) { _, parameter in
                    if parameter.changedAt > selection.since { deletedItems.insert(.parameter(parameter.id)) }
                    return .continue
                }
            }
        }
        var removedReplicas: [ItemID: String] = [:]
        for replaced in try store.replicas.replacedSecrets() where replaced.replacedAt > selection.since {
            removedReplicas[.secret(replaced.record.key)] = replaced.region
        }
        try store.replicas.forEachReplacedParameter { replaced in
            if replaced.replacedAt > selection.since {
                removedReplicas[.parameter(replaced.parameter.id)] = replaced.region
            }
            return .continue
        }
        self.removedReplicas = removedReplicas
        self.deletedItems = deletedItems
        let changedItems = try ItemID.all(changedAfter: selection.since, in: store)
        items = deletedItems.union(removedReplicas.keys).union(changedItems).filter(selection.includes)
    }

    func authors() throws -> Set<String> {
        var authors: Set<String> = []
        for item in items {
            switch item {
            case .secret(let key):
                let versions = try currentState.secrets.wholeSecret(key)?.record.versions ?? []
                authors.formUnion(versions.filter { $0.createdAt > selection.since }.compactMap(\.author))
            case .parameter(let id):
                let writes = try currentState.parameters.wholeParameter(id)?.writes ?? []
                authors.formUnion(writes.filter { $0.time > selection.since }.map(\.author))
            }
        }
        return authors.subtracting([SecretVersion.undoAuthor])
    }

    func roleAtDeletion(of item: ItemID) -> RoleAtDeletion? {
        removedReplicas[item].map { .replica(of: $0, isRuleReplica: true) }
    }

    private func summary(ofDeleted item: ItemID) -> ChangeSummary {
        ChangeSummary(reason: removedReplicas[item] == nil ? .deleted : .deletedElsewhere)
    }

    /// Whether the secret was a replica at some time after the selected one.
    private func wasReplica(_ record: SecretRecord) throws -> Bool {
        try currentState.environment.read { txn in
            guard case .primary(_, let former?)? = try currentState.replicas.replication(of: record.number, in: txn),
                let promotion = try currentState.replicas.region(former.region, in: txn)?.lastPromotion
            else { return false }
            return promotion.at > selection.since
        }
    }

    func history(of key: SecretKey) throws -> ItemHistory<SavedSecret> {
        guard !deletedItems.contains(.secret(key)), var saved = try SavedSecret.load(key, in: currentState) else {
            return ItemHistory(summary: self.summary(ofDeleted: .secret(key)))
        }
        var record = saved.secret.record
        let dates = record.versions.map(\.createdAt)
        let laterVersions = record.versions.suffix(laterCount(among: dates))
        var (undoneCount, summary) = countVersionsToUndo(authors: laterVersions.map(\.author))
        let isNewlyScheduled = record.deletion.map { $0.requestedAt > selection.since } ?? false
        if !selection.principals.isEmpty, undoneCount == 0 {
            return ItemHistory(summary: isNewlyScheduled ? ChangeSummary(reason: .unknownAuthor) : summary)
        }
        if undoneCount == record.versions.count, record.createdAt > selection.since {
            return ItemHistory(summary: ChangeSummary(reason: .created))
        }
        let cutoff = selection.principals.isEmpty ? selection.since : laterVersions.suffix(undoneCount).first?.createdAt
        let lastRotatedAt = try currentState.environment.read { [number = record.number] in
            try currentState.rotations.rotation(of: number, in: $0)
        }?.lastRotatedAt
        var beforeRotation: SavedSecret?
        if let cutoff, let lastRotatedAt, lastRotatedAt > cutoff {
            // If only the function has written since, the rotated value has the settings of that time already.
            let authors = Set(laterVersions.prefix { $0.createdAt <= lastRotatedAt }.map(\.author))
            if selection.principals.isEmpty, authors.count > 1,
                let index = record.versions.indices.dropLast(laterVersions.count).last
            {
                beforeRotation = saved
                beforeRotation?.secret.record.attach(.current, to: index)
            }
            // Values from before the rotation no longer log in, so only later changes are undone.
            (undoneCount, summary) = countVersionsToUndo(
                authors: laterVersions.drop { $0.createdAt <= lastRotatedAt }.map(\.author))
            summary.reason = .rotated
        }
        if isNewlyScheduled {
            record.deletion = nil
            if !selection.principals.isEmpty { summary.recordLaterChange(by: nil) }
        }
        let earlierVersions = record.versions.dropLast(undoneCount)
        let laterCurrent = record.versions.suffix(undoneCount).first { $0.labels.contains(.current) }
        // Removes the labels that the undone versions have taken, so that the plan lists them.
        for index in record.versions.indices.suffix(undoneCount) {
            record.versions[index].labels.removeAll { $0 != .current && ($0 != .previous || laterCurrent == nil) }
        }
        if let laterCurrent, !selection.hasWritten(laterCurrent.id) {
            try restoreCurrentLabel(in: &record, among: earlierVersions, lastRotatedAt: lastRotatedAt, &summary)
        } else if laterVersions.isEmpty, summary.reason == nil {
            summary.reason = .noNewVersion
        }
        noteDisagreement(of: dates, in: &summary)
        saved.secret.record = record
        return ItemHistory(target: saved, beforeRotation: beforeRotation, summary: summary)
    }

    /// Moves AWSCURRENT to the version that most likely had it, or records why that is unknown.
    private func restoreCurrentLabel(
        in record: inout SecretRecord, among earlierVersions: ArraySlice<SecretVersion>, lastRotatedAt: Timestamp?,
        _ summary: inout ChangeSummary
    ) throws {
        let previousIndex = earlierVersions.firstIndex { $0.labels.contains(.previous) }
        // A finished rotation may leave AWSPENDING on its version.
        let newestIndex = earlierVersions.lastIndex { version in
            !version.labels.contains(.pending) || lastRotatedAt.map { version.createdAt <= $0 } == true
        }
        var obstacle: ChangeSummary.Reason?
        if previousIndex == nil {
            // Eviction skips labelled versions, so newer ones may be gone if only those are left.
            if record.versions.count >= StateLimits.versionsPerSecretMax, earlierVersions.allSatisfy(\.isLabelled) {
                obstacle = .evicted
            } else if earlierVersions.allSatisfy(\.isLabelled), try wasReplica(record) {
                obstacle = .notReplicated
            } else if let newestIndex, mayBeFromRestore(earlierVersions[...newestIndex], createdAt: record.createdAt) {
                obstacle = .ambiguousVersion
            }
        }
        guard obstacle == nil, let index = previousIndex ?? newestIndex else {
            summary.reason = obstacle ?? .noValue
            summary.valueNote = summary.reason?.rawValue
            return
        }
        let version = record.versions[index]
        summary.valueNote =
            "from version \(version.id.rawValue) of \(version.createdAt.rfc3339)"
            + (previousIndex == nil ? ", inferred as the newest of that time" : "")
        record.detach(.current)
        record.versions[index].labels.append(.current)
    }

    /// Whether the secret was created empty, and the versions followed in quick succession. A restore or an import
    /// does that, and writes the current version first.
    private func mayBeFromRestore(_ versions: ArraySlice<SecretVersion>, createdAt: Timestamp) -> Bool {
        let times = ([createdAt] + versions.map(\.createdAt)).map(\.millisecondsSince1970)
        return versions.count > 1 && times[0] != times[1]
            && zip(times, times.dropFirst()).allSatisfy { $1 - $0 <= Self.restoreGapMillisecondsMax }
    }

    func history(of id: ParameterID) throws -> ItemHistory<WholeParameter> {
        guard !deletedItems.contains(.parameter(id)), let parameter = try currentState.parameters.wholeParameter(id)
        else {
            return ItemHistory(summary: self.summary(ofDeleted: .parameter(id)))
        }
        let dates = parameter.writes.map(\.time)
        let authors = parameter.writes.suffix(laterCount(among: dates)).map(\.author)
        var (undoneCount, summary) = countVersionsToUndo(authors: authors)
        let target = parameter.droppingNewestVersions(undoneCount)
        if target == nil {
            summary.reason = parameter.wasCreated(after: selection.since) ? .created : .evicted
        } else if authors.isEmpty, selection.principals.isEmpty {
            summary.reason = .noNewVersion
        }
        noteDisagreement(of: dates, in: &summary)
        return ItemHistory(target: target, summary: summary)
    }

    /// Counts the versions that follow the last one from before the selected time. The order of writing decides, since
    /// each date comes from the clock of the node that took the write.
    private func laterCount(among dates: [Timestamp]) -> Int { dates.reversed().prefix { $0 > selection.since }.count }

    private func noteDisagreement(of dates: [Timestamp], in summary: inout ChangeSummary) {
        guard dates.count(where: { $0 > selection.since }) != laterCount(among: dates) else { return }
        if summary.reason == nil || summary.reason == .noNewVersion { summary.reason = .clocksDisagree }
        summary.valueNote = ChangeSummary.Reason.clocksDisagree.rawValue
    }

    /// Returns how many of the newest versions are undone.
    ///
    /// - Parameter authors: The author of each version that was written since the time, oldest first.
    private func countVersionsToUndo(authors: [String?]) -> (count: Int, summary: ChangeSummary) {
        let undoneAuthors = authors.drop { !selection.includes(author: $0) }
        var summary = ChangeSummary(lastChangeWasRestore: authors.last == SecretVersion.undoAuthor)
        if undoneAuthors.isEmpty, authors.contains(nil) { summary.reason = .unknownAuthor }
        for author in undoneAuthors where author != SecretVersion.undoAuthor && !selection.includes(author: author) {
            summary.recordLaterChange(by: author)
        }
        return (undoneAuthors.count, summary)
    }
}

/// The IDs of an undo's versions begin with a hash of its selection. Without a backup, that is how a second run
/// recognizes a secret that the first has finished.
extension UndoSelection {
    func newVersionID() -> VersionID { VersionID(high: versionIDPrefix, low: .random(in: 0...UInt64.max)) }

    fileprivate func hasWritten(_ id: VersionID) -> Bool {
        id.rawValue.prefix(18) == VersionID(high: versionIDPrefix, low: 0).rawValue.prefix(18)
    }

    private var versionIDPrefix: UInt64 {
        let text = Array("\(since.millisecondsSince1970) \(principals.sorted().joined(separator: " "))".utf8)
        return SHA256.hash(text.span.bytes).withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) }
    }
}

package import State

extension Difference {
    /// The types of subject that can deny something merely by existing.
    private static let restrictingTypes: Set = ["account", "resource-policy", "setting", "row"]

    /// Classifies what differs in one subject, apart from its access keys. A summary is nil in the state that lacks the
    /// subject.
    ///
    /// - Returns: Nil if nothing differs.
    package init?(kept: RowSummary?, discarded: RowSummary?) {
        guard let subject = kept ?? discarded, subject.type != RowSummary.rootKeyType else { return nil }
        self.init(type: subject.type, name: subject.name, owner: subject.owner, change: .changed, effects: [])
        let isItem = type == "secret" || type == "parameter"
        let deletion: Effect = isItem ? .deletionReverted : type == "key" ? .kmsKeyDeleted : .accessMayWiden
        let creation: Effect =
            isItem || type == "key"
            ? .valueLost : Self.restrictingTypes.contains(type) ? .accessMayWiden : .settingReverted
        var found: Set<Effect> = []
        if let kept, let discarded, kept.uniqueID == discarded.uniqueID {
            versions = discarded.versions(missingFrom: kept)
            let haveSameVersions = Set(kept.liveVersions) == Set(discarded.liveVersions)
            var names = Set(kept.attributes.keys).union(discarded.attributes.keys).filter {
                kept.attributes[$0] != discarded.attributes[$0]
            }
            guard versions != nil || !haveSameVersions || !names.isEmpty else { return nil }
            // Every new version of a secret moves labels.
            if type == "secret", versions != nil || kept.hasLaterVersion(than: discarded) { names.remove("labels") }
            attributes = names.isEmpty ? nil : names.sorted()
            found = Set(names.map { Self.effect(ofReverting: $0, of: discarded) })
            if versions != nil { found.insert(.valueLost) }
        } else {
            change = kept == nil ? .created : discarded == nil ? .deleted : .replaced
            versions = discarded?.versions(missingFrom: nil)
            if kept != nil { found.insert(deletion) }
            if discarded != nil { found.insert(creation) }
        }
        effects = Effect.allCases.filter(found.contains)
    }

    /// Policies are not evaluated, so every attribute that is not known to be harmless may have narrowed access.
    private static func effect(ofReverting attribute: String, of discarded: RowSummary) -> Effect {
        switch attribute {
        case "description", "labels", "rotation", "rotation schedule", "running rotation": .settingReverted
        case "last rotation": .passwordRotated
        case "key material": .valueLost
        case "deletion": discarded.attributes[attribute] == nil ? .settingReverted : .deletionReverted
        default: .accessMayWiden
        }
    }
}

extension RowSummary {
    /// A version that `other` lacks may also be an old one, whose last label `other` has since moved on.
    fileprivate func hasLaterVersion(than other: RowSummary) -> Bool {
        let missing = versions(missingFrom: other) ?? []
        return (history + liveVersions).contains { version in
            missing.contains(version.id) && other.liveVersions.allSatisfy { $0.createdAt <= version.createdAt }
        }
    }

    /// Returns the IDs of the live versions that `other` lacks, and of the versions after the last common one. Older
    /// ones do not count, since `other` may have evicted them, or never needed them as a replica.
    fileprivate func versions(missingFrom other: RowSummary?) -> [String]? {
        let known = Set((other?.history ?? []) + (other?.liveVersions ?? []))
        let newer = history.suffix(from: history.lastIndex(where: known.contains).map { $0 + 1 } ?? 0)
        let missing = liveVersions.filter { !known.contains($0) && !newer.contains($0) } + newer
        return missing.isEmpty ? nil : missing.map(\.id)
    }
}

/// Collects the access keys of the rows that differ. A renamed user takes its keys to another row, so keys are compared
/// only after all rows.
package struct AccessKeyComparison: Sendable {
    private typealias Key = (owner: String, account: AccountID?, isActive: Bool)

    private var keptKeys: [String: Key] = [:]
    private var discardedKeys: [String: Key] = [:]

    package init() {}

    package mutating func add(kept: RowSummary?, discarded: RowSummary?, in account: AccountID? = nil) {
        if let kept { for (id, isActive) in kept.accessKeys { keptKeys[id] = (kept.name, account, isActive) } }
        guard let discarded else { return }
        for (id, isActive) in discarded.accessKeys { discardedKeys[id] = (discarded.name, account, isActive) }
    }

    package var differences: [Difference] {
        let keys = discardedKeys.merging(keptKeys) { $1 }.sorted { ($0.value.owner, $0.key) < ($1.value.owner, $1.key) }
        return keys.compactMap { id, key in
            let result: (change: Difference.Change, effect: Difference.Effect)
            switch (keptKeys[id]?.isActive, discardedKeys[id]?.isActive) {
            case (true?, nil): result = (.deleted, .accessKeyRevived)
            case (true?, false?): result = (.deactivated, .accessKeyRevived)
            case (nil, _): result = (.created, .accessKeyLost)
            case (false?, true?): result = (.activated, .accessKeyLost)
            // The key does not work, but could be activated.
            case (false?, nil): result = (.deleted, .accessMayWiden)
            case (true?, true?), (false?, false?): return nil
            }
            var difference = Difference(
                type: "access-key", name: id, owner: key.owner, change: result.change, effects: [result.effect])
            difference.account = key.account
            return difference
        }
    }
}

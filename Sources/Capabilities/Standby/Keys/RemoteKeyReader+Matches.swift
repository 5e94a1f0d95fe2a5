internal import KMS
internal import LMDB
internal import State

/// Finds the primary's key for a replica's value. A value records only the standby's key and an alias, and aliases can
/// move in both regions, so every key that may be the right one is returned.
extension RemoteKeyReader {
    private struct Candidate {
        let target: RemoteAliasTarget
        /// Nil if the key was deleted.
        let copy: KeyCopy?
        let aliasLoss: AliasLoss?

        var aliases: [String] { copy?.aliases ?? [] }
        var isUnusable: Bool { copy?.record.state != .enabled }
    }

    func matches(for query: RemoteKeyQuery, localAliases: [String]) throws -> RemoteKeyMatches {
        let account = query.key.account
        let copies = KeyCopies(store: store, region: query.region)
        return try store.environment.read { txn in
            let areCopied = try copies.areComplete(for: account, in: txn)
            var targets = try localAliases.compactMap { try target(ofAlias: $0, of: account, in: query.region) }
            if areCopied || query.includesHistory {
                targets += try KeyHistory(of: query.region, in: store).keys(matchedBy: query.key)
            }
            guard areCopied else {
                return RemoteKeyMatches(
                    keys: Set(targets).sorted { $0.keyID < $1.keyID }.map { ($0, nil) }, areCopied: false,
                    areUnusable: targets.contains(where: \.isDisabled))
            }
            var seenIDs: Set<String> = []
            var candidates: [Candidate] = []
            for target in targets where seenIDs.insert(target.keyID).inserted {
                candidates.append(
                    Candidate(
                        target: target, copy: try copies.copy(ofKey: target.keyID, of: account, in: txn),
                        aliasLoss: try copies.aliasLoss(ofKey: target.keyID, of: account, in: txn)))
            }
            let live = query.includesHistory ? [] : Self.liveKeys(among: candidates, for: query, localAliases)
            // One unusable key among several live ones refuses nothing here: the primary withholds exactly its values.
            return RemoteKeyMatches(
                keys: (live.isEmpty ? candidates : live).map { ($0.target, $0.copy) }, areCopied: true,
                areUnusable: live.isEmpty ? candidates.contains(where: \.isUnusable) : live.allSatisfy(\.isUnusable))
        }
    }

    /// Returns the keys that may protect a value that a replica still serves.
    private static func liveKeys(among candidates: [Candidate], for query: RemoteKeyQuery, _ localAliases: [String])
        -> [Candidate]
    {
        // The redelivery withholds the values of a key without an alias.
        let live = candidates.filter { !$0.aliases.isEmpty || $0.aliasLoss == .awaitingRedelivery }
        guard let name = query.keyName, live.contains(where: { $0.aliases.contains(name) }) else {
            // A version of a deleted key still has that key's last alias.
            let isDeleted = candidates.contains { $0.copy == nil && $0.target.aliases.contains(query.keyName ?? "") }
            return isDeleted ? [] : live
        }
        return live.filter { key in
            switch key.aliasLoss {
            case nil: key.aliases.contains(name)
            case .awaitingRedelivery?: true
            // A version keeps the name of the lost alias if another alias leads to the same local key.
            case .redelivered(let localKeys)?:
                localKeys.contains(query.key.uuidValue)
                    || key.aliases.contains { $0 == name || localAliases.contains($0) }
            }
        }
    }
}

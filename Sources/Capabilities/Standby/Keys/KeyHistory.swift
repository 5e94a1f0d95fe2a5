internal import KMS
internal import State

/// Every key of the primary that a key of the standby has ever matched, with its last reported state.
///
/// A caller can keep a replica's ciphertext after the replica has dropped it and the aliases have moved. The ciphertext
/// names only the standby's key, so all these keys decide about it.
///
/// Stored as ``RemoteKey``s under names that no alias can have. Since ``FeatureLevel/v0_11``.
struct KeyHistory {
    private let store: StateStore
    private let region: String
    private let reader: RemoteKeyReader

    /// - Parameter region: The primary's region.
    init(of region: String, in store: StateStore) {
        self.store = store
        self.region = region
        reader = RemoteKeyReader(store: store)
    }

    /// The name of the row with the state of a primary's key. A ``KeySummary`` uses it for a key without an alias.
    static func stateName(ofKey remoteID: String) -> String { "key/\(remoteID)" }

    /// The name of the row with the ID of a matched key. Indexes count from 0 without gaps.
    private static func matchName(ofKey localID: String, index: Int) -> String { "match/\(localID)/\(index)" }

    func keys(matchedBy key: KeyID) throws -> [RemoteAliasTarget] {
        try matchedIDs(ofKey: key.uuid, in: key.account).map { id in
            // A salvage may have lost the state's row.
            try reader.target(ofAlias: Self.stateName(ofKey: id), of: key.account, in: region)
                ?? RemoteAliasTarget(keyID: id, aliases: [], isDisabled: true)
        }
    }

    /// Returns the rows that a comparison adds or changes. A key's state precedes its matches.
    func changedRows(for keys: [KeySummary], _ matches: [KeyMatch]) throws -> [RemoteKey] {
        var rows: [RemoteKey] = []
        var updatedIDs: [String: [String]] = [:]
        for (key, match) in zip(keys, matches) {
            let name = Self.stateName(ofKey: key.keyID)
            let state = RemoteAliasTarget(keyID: key.keyID, aliases: key.aliases, isDisabled: !key.isEnabled)
            let storedState = try reader.target(ofAlias: name, of: key.account, in: region)
            if state != storedState, match.keyID != nil || storedState != nil {
                rows.append(RemoteKey(account: key.account, alias: name, target: state))
            }
            guard let localID = match.keyID else { continue }
            let ids = try updatedIDs[localID] ?? matchedIDs(ofKey: localID, in: key.account)
            guard !ids.contains(key.keyID) else { continue }
            updatedIDs[localID] = ids + [key.keyID]
            rows.append(
                RemoteKey(
                    account: key.account, alias: Self.matchName(ofKey: localID, index: ids.count),
                    target: RemoteAliasTarget(keyID: key.keyID, aliases: [])))
        }
        return rows
    }

    private func matchedIDs(ofKey localID: String, in account: AccountID) throws -> [String] {
        var ids: [String] = []
        while let target = try reader.target(
            ofAlias: Self.matchName(ofKey: localID, index: ids.count), of: account, in: region)
        {
            ids.append(target.keyID)
        }
        return ids
    }
}

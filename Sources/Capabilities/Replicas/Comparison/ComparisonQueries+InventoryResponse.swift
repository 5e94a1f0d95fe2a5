internal import ByteCodec
internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

extension ComparisonQueries {
    /// Answers a request of a ``RegionComparison``. It only reads, and describes only what is shared with `region`,
    /// or what has become of the items and access keys that the request lists.
    package func answerComparison(_ bytes: [UInt8], from region: String) throws -> [UInt8] {
        let request = try ByteReader.decode(bytes.span.bytes, InventoryRequest.read)
        let digestKey = HMACKey(request.digestKey.span.bytes)
        let primary = request.purpose == .rejoin ? store.scope.region : region
        let listedRows = Dictionary(request.rows.map { ($0.key, $0) }) { first, _ in first }
        let unseenKeys = try keysNeverSeenDeleted(among: request.rows)
        return try store.environment.read { txn in
            var inventory = Inventory(request.section, of: store, sharedWith: region, for: request.purpose)
            let page = try inventory.keys(after: request.start, through: request.end, in: txn)
            var keys = page.keys
            let missingKeys = Set(listedRows.keys).subtracting(keys)
            if !missingKeys.isEmpty { keys = (keys + missingKeys).sorted { $0.lexicographicallyPrecedes($1) } }
            var standbyKeys = StandbyKeyResolver(store: store)
            var response = InventoryResponse(end: page.end)
            var encodedRows: [UInt8] = []
            for key in keys where page.end?.lexicographicallyPrecedes(key) != true {
                let listed = listedRows[key]
                let stored = try inventory.row(at: key, withHistory: false, in: txn)
                var row = stored.row
                guard let account = listed?.account ?? row.entry?.account else { continue }
                if let listed {
                    if row.entry?.digest(key: digestKey) == listed.digest { continue }
                    if row == .absent, unseenKeys.contains(key) { continue }
                } else if row.entry?.primary != primary {
                    continue
                }
                // The kept side's older versions show that the other side's are not lost.
                if request.purpose == .rejoin { row = try inventory.row(at: key, withHistory: true, in: txn).row }
                var answer = InventoryResponse.Row(
                    key: key, row: row.entry.map { .shared($0.withDigestedAttributes(key: digestKey)) } ?? row)
                let isItem = request.section == .secrets || request.section == .parameters
                if isItem {
                    if let resource = listed?.resource, row != .absent, !unseenKeys.contains(key) {
                        answer.isOtherItem = try !contains(resource, in: txn)
                    }
                    if request.purpose == .resume, row.entry?.primary == region, let resource = row.entry?.resource {
                        answer.keyName = ReplicaKeyName(
                            name: try standbyKeys.currentKeyName(of: resource, in: txn),
                            isRuleReplica: stored.role?.replication.isRuleReplica == true)
                    }
                } else if request.purpose == .resume, try !sharesRevocations(of: account, with: region, in: txn) {
                    answer.row = .unshared
                    for id in listed?.accessKeyIDs ?? [] where try isRevokedHere(id, of: account, in: txn) {
                        answer.revokedKeyIDs.append(id)
                    }
                    if answer.revokedKeyIDs.isEmpty { continue }
                } else {
                    guard try inventory.home(of: account, in: txn) == primary,
                        try !store.sharedAccounts.includes(request.accountVersions[account], of: account, in: txn)
                    else { continue }
                    answer.accountVersion =
                        try request.purpose == .rejoin
                        ? store.sharedAccounts.receivedAccountVersion(of: account, in: txn)
                        : store.sharedAccounts.accountVersion(of: account, in: txn)
                    for id in listed?.accessKeyIDs ?? []
                    where try store.sharedAccounts.isAccessKeyRevoked(id, of: account, in: txn) {
                        answer.revokedKeyIDs.append(id)
                    }
                }
                response.rows.append(answer)
                answer.write(to: &encodedRows)
                if encodedRows.count > InventoryResponse.byteCountMax {
                    response.end = key
                    break
                }
            }
            return response.encode()
        }
    }

    private func contains(_ resource: ReplicatedResource, in txn: borrowing ReadTransaction) throws -> Bool {
        if case .secret(let key, let suffix) = resource {
            return try store.secrets.record(key, in: txn)?.suffix == suffix
        }
        guard let number = try store.recovery.lastChange(of: resource, in: txn)?.number else { return false }
        return try store.replicas.replicationRow(of: number, in: txn)?.resource == resource
    }

    /// False once this region has left the shared accounts, until it follows the account again.
    private func sharesRevocations(of account: AccountID, with region: String, in txn: borrowing ReadTransaction) throws
        -> Bool
    {
        guard let home = try store.sharedAccounts.home(in: txn), home.includes(region) else { return false }
        return try home.region != region || home.isTakenOver
            || store.sharedAccounts.syncState(of: account, in: txn) == .follows
    }

    private func isRevokedHere(_ keyID: String, of account: AccountID, in txn: borrowing ReadTransaction) throws -> Bool
    {
        guard !keyID.isEmpty else { return false }
        if let rootKey = try store.accessKey(keyID, in: txn), rootKey.account == account { return !rootKey.isActive }
        return try store.sharedAccounts.isAccessKeyRevoked(keyID, of: account, in: txn)
            || store.get(LocalRevocation(account: account, keyID: keyID).key, in: txn) != nil
    }

    /// Returns the keys of the unconfirmed items that this region has neither as replaced nor as a tombstone.
    private func keysNeverSeenDeleted(among rows: [InventoryRequest.Row]) throws -> Set<[UInt8]> {
        var secretKeys: Set<[UInt8]> = []
        var parameterKeys: [ParameterID: [UInt8]] = [:]
        try store.environment.read { txn in
            for row in rows where row.isUnconfirmed {
                guard let resource = row.resource, try store.replicas.tombstone(of: resource, in: txn) == nil else {
                    continue
                }
                if case .parameter(let id, _) = resource { parameterKeys[id] = row.key }
                if let (key, reference) = resource.secret,
                    try store.replicas.replacedSecrets(reference, of: key.account, in: txn).isEmpty
                {
                    secretKeys.insert(row.key)
                }
            }
        }
        try store.replicas.forEachReplacedParameter { replaced in
            parameterKeys[replaced.parameter.id] = nil
            return parameterKeys.isEmpty ? .stop : .continue
        }
        return secretKeys.union(parameterKeys.values)
    }
}

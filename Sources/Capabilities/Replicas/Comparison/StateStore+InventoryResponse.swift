internal import ByteCodec
internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Secrets
package import State

extension StateStore {
    /// Answers a request of a ``RegionComparison``. It only reads, and describes only what is shared with `region`.
    package func answerComparison(_ bytes: [UInt8], from region: String) throws -> [UInt8] {
        let request = try ByteReader.decode(bytes.span.bytes, InventoryRequest.read)
        let digestKey = HMACKey(request.digestKey.span.bytes)
        let primary = request.purpose == .rejoin ? scope.region : region
        let listedRows = Dictionary(request.rows.map { ($0.key, $0) }) { first, _ in first }
        let unseenKeys = try keysNeverSeenDeleted(among: request.rows)
        return try environment.read { txn in
            var inventory = Inventory(request.section, of: self, sharedWith: region, for: request.purpose)
            let page = try inventory.keys(after: request.start, through: request.end, in: txn)
            var keys = page.keys
            let missingKeys = Set(listedRows.keys).subtracting(keys)
            if !missingKeys.isEmpty { keys = (keys + missingKeys).sorted { $0.lexicographicallyPrecedes($1) } }
            var response = InventoryResponse(end: page.end)
            var encodedRows: [UInt8] = []
            for key in keys where page.end?.lexicographicallyPrecedes(key) != true {
                let listed = listedRows[key]
                var row = try inventory.row(at: key, withHistory: false, in: txn).row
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
                if request.section == .rootKeys || request.section == .identities {
                    guard try inventory.home(of: account, in: txn) == primary,
                        try !includes(request.accountVersions[account], of: account, in: txn)
                    else { continue }
                    answer.accountVersion = try accountVersion(of: account, in: txn)
                    for id in listed?.accessKeyIDs ?? [] where try isAccessKeyRevoked(id, of: account, in: txn) {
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

    /// Returns the keys of the unconfirmed items that this region has neither as replaced nor as a tombstone.
    private func keysNeverSeenDeleted(among rows: [InventoryRequest.Row]) throws -> Set<[UInt8]> {
        var secretKeys: Set<[UInt8]> = []
        var parameterKeys: [ParameterID: [UInt8]] = [:]
        try environment.read { txn in
            for row in rows {
                if let resource = row.unconfirmed, try tombstone(of: resource, in: txn) != nil { continue }
                if case .parameter(let id, _)? = row.unconfirmed { parameterKeys[id] = row.key }
                if let (key, reference) = row.unconfirmed?.secret,
                    try replacedSecrets(reference, of: key.account, in: txn).isEmpty
                {
                    secretKeys.insert(row.key)
                }
            }
        }
        try forEachReplacedParameter { replaced in
            parameterKeys[replaced.parameter.id] = nil
            return parameterKeys.isEmpty ? .stop : .continue
        }
        return secretKeys.union(parameterKeys.values)
    }
}

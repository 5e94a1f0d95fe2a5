internal import ByteCodec
internal import KMS
internal import Keyring
package import LMDB
package import State

extension Salvage {
    /// Drops the versions that cannot be read, builds the indexes anew, and leaves each secret that may have lost its policy to its account's root.
    func salvageSecrets() throws {
        let tables = store.tables
        try reportLostSecrets()
        try clear(tables.listing, tables.deletions, tables.dated)
        if !lost(tables.removals).isEmpty { try clear(tables.removals) }
        try update(tables.secrets) { key, txn in
            guard var record = try store.record(row: key, in: txn) else { return }
            if try keepReadableVersions(of: &record, in: txn) {
                var row: [UInt8] = []
                record.encode(to: &row)
                try seal(row, in: tables.secrets, key: key, &txn)
            }
            try index(record, key: key, in: &txn)
            try recreateAccountRow(record.account, in: &txn)
            try lockIfPolicyIsLost(record, in: &txn)
        }
        afterAllSteps { [unowned self] in
            try deleteRows(of: tables.policies, exceptNumbers: resourceNumbers)
            for table in [tables.values, tables.versions] { try deleteRows(of: table, exceptNumbers: valueNumbers) }
        }
    }

    /// Visits the secrets that are kept, for the steps of capabilities with rows about them.
    package func updateSecrets(_ body: (SecretRecord, inout WriteTransaction) throws -> Void) throws {
        try update(store.tables.secrets) { key, txn in if let record = try store.record(row: key, in: txn) { try body(record, &txn) } }
    }

    /// The listing still has the names of most lost secrets.
    private func reportLostSecrets() throws {
        let (tables, lost) = (store.tables, lost(store.tables.secrets))
        guard !lost.isEmpty else { return }
        var keys = lost.keys
        try store.environment.read { txn in
            try tables.listing.raw.forEach(in: txn) { _, value in
                guard let key = ListKey.decode(value: value)?.secret, (9...RawTable.keyByteCountMax).contains(key.count) else { return .continue }
                if lost.mayInclude(key), try !tables.secrets.raw.contains(key.span.bytes, in: txn) { keys.insert(key) }
                return .continue
            }
        }
        for key in keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) { report("secret \(StateKeys.describe(key))", "is lost") }
        if lost.keys.isEmpty, keys.isEmpty || !self.lost(tables.listing).isEmpty { report("secrets", "some of unknown names may be lost") }
    }

    /// Takes the versions out of a record whose row or value is lost, reports them, and notes the numbers of the rest.
    ///
    /// - Returns: Whether the record has changed.
    package func keepReadableVersions(of record: inout SecretRecord, in txn: borrowing WriteTransaction) throws -> Bool {
        let whole = record
        resourceNumbers.insert(record.number)
        record.versions = []
        for version in whole.versions where keep(version, of: whole, in: txn) { record.versions.append(version) }
        switch whole.others {
        case .inRecord(let versions):
            var kept: [DeprecatedVersion] = []
            for version in versions where keep(other: .inRecord([version]), of: whole, in: txn) { kept.append(version) }
            record.others = .inRecord(kept)
        case .apart(let index):
            var kept: [VersionIndex.Entry] = []
            for entry in index.entries where keep(other: .apart(VersionIndex([entry])), of: whole, in: txn) { kept.append(entry) }
            record.others = .apart(VersionIndex(kept))
        }
        return record != whole
    }

    /// - Parameter other: One version without labels.
    private func keep(other: OtherVersions, of record: SecretRecord, in txn: borrowing WriteTransaction) -> Bool {
        var probe = record
        (probe.versions, probe.others) = ([], other)
        guard (try? store.loadVersions(into: &probe, in: txn)) != nil, let version = probe.versions.first else {
            report(store.arn(of: record).description, "a version without a label is lost")
            return false
        }
        return keep(version, of: record, in: txn)
    }

    private func keep(_ version: SecretVersion, of record: SecretRecord, in txn: borrowing WriteTransaction) -> Bool {
        guard let hasKey = try? store.checkValue(of: version, in: record, txn) else {
            let labels = version.labels.isEmpty ? "" : " (\(version.labels.map(\.rawValue).joined(separator: ", ")))"
            report(store.arn(of: record).description, "the value of version \(version.id.rawValue)\(labels) is lost")
            return false
        }
        if !hasKey, mayHaveLostKeys { report(store.arn(of: record).description, "a version is under a KMS key that is lost or deleted") }
        valueNumbers.formUnion([version.valueNumber, version.rowNumber].compactMap { $0 })
        return true
    }

    private func index(_ record: SecretRecord, key: [UInt8], in txn: inout WriteTransaction) throws {
        let (tables, place, value) = (store.tables, SecretPlace(record), ListKey.value(record))
        for order in SecretOrder.allCases {
            try tables.listing.raw.put(ListKey.key(record, at: place, order: order).span.bytes, value.span.bytes, in: &txn)
        }
        if let date = place.deletionDate {
            try tables.deletions.raw.put(StateKeys.deletion(date: date, secret: record.number).span.bytes, key.span.bytes, in: &txn)
        }
        if record.mayExpire { try tables.dated.raw.put(key.span.bytes, ShortBytes { $0.write(UInt8(1)) }.span.bytes, in: &txn) }
    }

    private func lockIfPolicyIsLost(_ record: SecretRecord, in txn: inout WriteTransaction) throws {
        let (table, key) = (store.tables.policies, StateKeys.number(record.number).array)
        guard lost(table).mayInclude(key), try !table.raw.contains(key.span.bytes, in: txn) else { return }
        let root = "arn:\(store.scope.partition):iam::\(record.account):root"
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Sid":"PolicyLostInSalvage","Effect":"Deny","Principal":"*","Action":"secretsmanager:*",\
            "Resource":"*","Condition":{"ArnNotEquals":{"aws:PrincipalArn":"\(root)"}}}]}
            """
        try seal(Array(policy.utf8), in: table, key: key, &txn)
        let loss = lost(table).keys.contains(key) ? "its policy is lost" : "it may have had a policy that is lost"
        report(store.arn(of: record).description, "\(loss), so only the account's root can use it until the root replaces or deletes the policy")
    }
}

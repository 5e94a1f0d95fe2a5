internal import ByteCodec
internal import KMS
internal import Keyring
package import LMDB
package import State

extension Salvage {
    /// Drops unreadable versions, rebuilds the indexes, and restricts each secret that may have lost its policy to its
    /// account's root.
    func salvageSecrets() throws {
        let tables = store.tables
        try reportLostSecrets()
        try clear(tables.listing, tables.deletions, tables.dated)
        if !missingRows(tables.removals).isEmpty { try clear(tables.removals) }
        try forEachKey(tables.secrets) { key, txn in
            guard var record = try store.secrets.record(row: key, in: txn) else { return }
            if try keepReadableVersions(of: &record, in: txn) {
                var row: [UInt8] = []
                record.encode(to: &row)
                try seal(row, in: tables.secrets, key: key, &txn)
            }
            try writeIndexRows(record, key: key, in: &txn)
            try recreateAccountRow(record.account, in: &txn)
            try lockIfPolicyIsLost(record, in: &txn)
        }
        afterAllSteps { [unowned self] in
            try deleteRows(of: tables.policies, exceptNumbers: resourceNumbers)
            for table in [tables.values, tables.versions] { try deleteRows(of: table, exceptNumbers: valueNumbers) }
        }
    }

    /// Visits the surviving secrets. Used by the salvage steps of capabilities that keep rows about secrets.
    package func updateSecrets(_ body: (SecretRecord, inout WriteTransaction) throws -> Void) throws {
        try forEachKey(store.tables.secrets) { key, txn in
            if let record = try store.secrets.record(row: key, in: txn) { try body(record, &txn) }
        }
    }

    /// Reports lost secrets. The listing index still has most of their names.
    private func reportLostSecrets() throws {
        let tables = store.tables
        let lostRows = missingRows(store.tables.secrets)
        guard !lostRows.isEmpty else { return }
        var lostKeys = lostRows.keys
        try store.environment.read { txn in
            try tables.listing.raw.forEach(in: txn) { _, value in
                guard let key = ListKey.decode(value: value)?.secret, (9...RawTable.keyByteCountMax).contains(key.count)
                else { return .continue }
                if lostRows.mayInclude(key), try !tables.secrets.raw.contains(key.span.bytes, in: txn) {
                    lostKeys.insert(key)
                }
                return .continue
            }
        }
        for key in lostKeys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            reportLoss("secret \(StateKeys.describe(key))", "is lost")
        }
        if lostRows.keys.isEmpty, lostKeys.isEmpty || !self.missingRows(tables.listing).isEmpty {
            reportLoss("secrets", "some of unknown names may be lost")
        }
    }

    /// Removes from a record the versions whose row or value is lost, reports them, and remembers the row numbers of
    /// the rest.
    ///
    /// - Returns: Whether the record has changed.
    package func keepReadableVersions(of record: inout SecretRecord, in txn: borrowing WriteTransaction) throws -> Bool
    {
        let originalRecord = record
        resourceNumbers.insert(record.number)
        record.versions = []
        for version in originalRecord.versions where keepIfReadable(version, of: originalRecord, in: txn) {
            record.versions.append(version)
        }
        switch originalRecord.others {
        case .inRecord(let versions):
            var readableEntries: [DeprecatedVersion] = []
            for version in versions where keepIfReadable(unlabelled: .inRecord([version]), of: originalRecord, in: txn)
            {
                readableEntries.append(version)
            }
            record.others = .inRecord(readableEntries)
        case .separateRows(let index):
            var readableEntries: [VersionIndex.Entry] = []
            for entry in index.entries
            where keepIfReadable(unlabelled: .separateRows(VersionIndex([entry])), of: originalRecord, in: txn) {
                readableEntries.append(entry)
            }
            record.others = .separateRows(VersionIndex(readableEntries))
        }
        return record != originalRecord
    }

    /// Loads an unlabelled version and keeps it if it is readable; otherwise reports it as lost.
    ///
    /// - Parameter unlabelled: Holds exactly one version.
    private func keepIfReadable(
        unlabelled: UnlabelledVersions, of record: SecretRecord, in txn: borrowing WriteTransaction
    ) -> Bool {
        var probe = record
        probe.versions = []
        probe.others = unlabelled
        guard (try? store.secrets.loadVersions(into: &probe, in: txn)) != nil, let version = probe.versions.first else {
            reportLoss(store.secrets.arn(of: record).description, "a version without a label is lost")
            return false
        }
        return keepIfReadable(version, of: record, in: txn)
    }

    /// Returns whether the version's value is readable. If so, marks its rows to be kept; otherwise reports it as lost.
    private func keepIfReadable(_ version: SecretVersion, of record: SecretRecord, in txn: borrowing WriteTransaction)
        -> Bool
    {
        guard let hasKey = try? store.secrets.checkValue(of: version, in: record, txn) else {
            let labels = version.labels.isEmpty ? "" : " (\(version.labels.map(\.rawValue).joined(separator: ", ")))"
            reportLoss(
                store.secrets.arn(of: record).description,
                "the value of version \(version.id.rawValue)\(labels) is lost")
            return false
        }
        if !hasKey, mayHaveLostKeys {
            reportLoss(
                store.secrets.arn(of: record).description, "a version is under a KMS key that is lost or deleted")
        }
        valueNumbers.formUnion([version.valueNumber, version.rowNumber].compactMap { $0 })
        return true
    }

    private func writeIndexRows(_ record: SecretRecord, key: [UInt8], in txn: inout WriteTransaction) throws {
        let tables = store.tables
        let sortKeys = SecretSortKeys(record)
        let value = ListKey.value(record)
        for order in SecretOrder.allCases {
            try tables.listing.raw.put(
                ListKey.key(record, at: sortKeys, order: order).span.bytes, value.span.bytes, in: &txn)
        }
        if let date = sortKeys.deletionDate {
            try tables.deletions.raw.put(
                StateKeys.deletion(date: date, secret: record.number).span.bytes, key.span.bytes, in: &txn)
        }
        if record.mayExpire {
            try tables.dated.raw.put(key.span.bytes, ShortBytes { $0.write(UInt8(1)) }.span.bytes, in: &txn)
        }
    }

    private func lockIfPolicyIsLost(_ record: SecretRecord, in txn: inout WriteTransaction) throws {
        let table = store.tables.policies
        let key = StateKeys.number(record.number).array
        guard missingRows(table).mayInclude(key), try !table.raw.contains(key.span.bytes, in: txn) else { return }
        let root = "arn:\(store.scope.partition):iam::\(record.account):root"
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Sid":"PolicyLostInSalvage","Effect":"Deny","Principal":"*","Action":"secretsmanager:*",\
            "Resource":"*","Condition":{"ArnNotEquals":{"aws:PrincipalArn":"\(root)"}}}]}
            """
        try seal(Array(policy.utf8), in: table, key: key, &txn)
        let lossDescription =
            missingRows(table).keys.contains(key) ? "its policy is lost" : "it may have had a policy that is lost"
        reportLoss(
            store.secrets.arn(of: record).description,
            "\(lossDescription), so only the account's root can use it until the root replaces or deletes the policy")
    }
}

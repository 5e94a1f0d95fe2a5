internal import ByteCodec
internal import LMDB
internal import State

extension Salvage {
    /// Marks lost older versions, and rebuilds the counts and the policy index.
    func salvageParameters() throws {
        let tables = store.tables
        reportLostRows(of: tables.parameters, content: "parameters")
        try clear(tables.parameterCounts, tables.parameterPolicies)
        if !missingRows(tables[.parameterRemovals]).isEmpty { try clear(tables[.parameterRemovals]) }
        var counts = [AccountID: ParameterCounts]()
        var parameterNumbers = Set<UInt64>()
        try forEachKey(tables.parameters) { key, txn in
            guard let record = try store.parameter(at: key.span.bytes, in: txn) else { return }
            guard (try? store.checkValue(of: record.currentVersion, in: record, txn)) != nil else {
                try tables.parameters.raw.delete(key.span.bytes, in: &txn)
                return reportLoss(record.id.arn(in: store.scope), "is lost with the material of its KMS key")
            }
            parameterNumbers.insert(record.parameterNumber)
            counts[record.id.account, default: ParameterCounts()][record.currentVersion.settings.tier] += 1
            if !record.currentVersion.policies.isEmpty {
                try tables.parameterPolicies.raw.put(
                    key.span.bytes, ShortBytes { $0.write(UInt8(1)) }.span.bytes, in: &txn)
            }
            for number in record.retainedVersions.dropLast() {
                do {
                    if let version = try store.version(number, of: record, in: txn) {
                        _ = try store.checkValue(of: version, in: record, txn)
                    }
                } catch {
                    try seal(
                        OlderVersion.lostRow, in: tables.parameterVersions,
                        key: OlderVersion.key(of: record.parameterNumber, number).array, &txn)
                    reportLoss(record.id.arn(in: store.scope), "version \(number) is lost")
                }
            }
        }
        try store.environment.write { txn in
            for (account, counts) in counts {
                try tables.parameterCounts.raw.put(
                    StateKeys.account(account).span.bytes, counts.encoded.span.bytes, in: &txn)
                try recreateAccountRow(account, in: &txn)
            }
        }
        try deleteRows(of: tables.parameterVersions, exceptNumbers: parameterNumbers)
        resourceNumbers.formUnion(parameterNumbers)
    }
}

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
        try forEachKey(tables.parameters) { key, txn in
            guard let record = try store.parameters.parameter(at: key.span.bytes, in: txn) else { return }
            guard (try? store.parameters.checkValue(of: record.currentVersion, in: record.id, txn)) != nil else {
                try tables.parameters.raw.delete(key.span.bytes, in: &txn)
                return reportLoss(record.id.arn(in: store.scope), "is lost with the material of its KMS key")
            }
            resourceNumbers.insert(record.parameterNumber)
            counts[record.id.account, default: ParameterCounts()][record.currentVersion.settings.tier] += 1
            if !record.currentVersion.policies.isEmpty, try store.parameters.primaryRegion(of: record, in: txn) == nil {
                try tables.parameterPolicies.raw.put(
                    key.span.bytes, ShortBytes { $0.write(UInt8(1)) }.span.bytes, in: &txn)
            }
            try markLostVersions(
                record.retainedVersions.dropLast(), of: record.id, number: record.parameterNumber, in: &txn)
        }
        try store.environment.write { txn in
            for (account, counts) in counts {
                try tables.parameterCounts.raw.put(
                    ParameterCounts.key(account).bytes.span.bytes, counts.encoded.span.bytes, in: &txn)
                try recreateAccountRow(account, in: &txn)
            }
        }
        // Runs last, since other capabilities report the numbers of archived parameters.
        afterAllSteps { [unowned self] in try deleteRows(of: tables.parameterVersions, exceptNumbers: resourceNumbers) }
    }

    /// Writes a placeholder row for each of these older versions that cannot be read.
    func markLostVersions(
        _ versions: some Sequence<Int64>, of id: ParameterID, number parameterNumber: UInt64,
        in txn: inout WriteTransaction
    ) throws {
        for number in versions {
            do {
                if let version = try store.parameters.olderVersion(number, of: parameterNumber, in: txn) {
                    _ = try store.parameters.checkValue(of: version, in: id, txn)
                }
            } catch {
                try seal(
                    OlderVersion.lostRow, in: store.tables.parameterVersions,
                    key: OlderVersion.key(of: parameterNumber, number).array, &txn)
                reportLoss(id.arn(in: store.scope), "version \(number) is lost")
            }
        }
    }
}

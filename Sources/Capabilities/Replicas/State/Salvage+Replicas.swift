internal import ByteCodec
internal import LMDB
internal import Secrets
internal import State

extension Salvage {
    /// Keeps whatever is readable of the replaced secrets, and drops the rows that refer to lost secrets.
    func salvageReplicas() throws {
        let tables = store.tables
        reportLostRows(of: tables.regions, content: "paired regions, links between accounts and replaced secrets")
        if !missingRows(tables.replication).isEmpty || !missingRows(tables.deliveries).isEmpty {
            reportLoss(
                "replicas",
                "some secrets may have lost their replicas' settings or a pending change; compare them with the other regions, "
                    + "and repeat 'conclave region standby add' for each standby rule"
            )
        }
        for var secret in try store.replicas.replacedSecrets() {
            try store.environment.write { txn in
                if let indexKey = secret.indexKey {
                    let entry = ReplacedSecretIndexEntry(target: secret.key)
                    try seal(entry.encoded, in: tables.regions, key: indexKey.bytes, &txn)
                }
                guard try keepReadableVersions(of: &secret.record, in: txn) else { return }
                try seal(secret.encoded, in: tables.regions, key: secret.key.bytes, &txn)
            }
        }
        try salvageReplacedParameters()
        // A delivery may outlive its secret, to report the removal to a region. So delete only the rows that cannot be
        // decoded.
        try forEachKey(tables.deliveries) { key, txn in
            guard let row = try tables.deliveries.raw.get(key.span.bytes, in: txn)?.array,
                (try? DeliveryRow(decoding: row.span.bytes)) == nil
            else { return }
            try tables.deliveries.raw.delete(key.span.bytes, in: &txn)
        }
        afterAllSteps { [unowned self] in try deleteRows(of: tables.replication, exceptNumbers: resourceNumbers) }
    }
}

internal import ByteCodec
package import Keyring
package import LMDB

extension FileReader {
    /// Derives ``ClusterPermissions/notify`` from a state file that cannot be opened.
    ///
    /// - Throws: `FileDamage` if the table `cluster` is damaged.
    package func mayNotify(keyring: Keyring) throws -> Bool {
        var facts = ClusterPermissions.Facts()
        let table = TableDescription.cluster.name
        try forEachRow(of: table) { key, sealed in
            switch key.array {
            case RestorePause.prefix: facts.hasRestorePause = true
            case RevertRecord.prefix: facts.isReverted = true
            case TimelineRow.prefix:
                let row = try keyring.openRecord(sealed, table: table, key: key)
                facts.role = try TimelineRow(decoding: row.span.bytes).timeline.role
            default: break
            }
        }
        // A copy that was resumed below `FeatureLevel.v0_11` keeps its stored role.
        if facts.role == .copy, !facts.hasRestorePause { facts.role = .successor }
        return ClusterPermissions(facts).notify.isAllowed
    }
}

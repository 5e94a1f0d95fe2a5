internal import ByteCodec
internal import Keyring
internal import LMDB
package import Raft

extension StateStore {
    package func auditAnchor(of node: NodeID) throws -> AuditAnchor {
        try environment.read { txn in try auditAnchor(of: node, in: txn) }
    }

    func auditAnchor(of node: NodeID, in txn: borrowing some Transaction & ~Copyable) throws -> AuditAnchor {
        guard let row = try open(tables.audit, key: AuditAnchor.key(node).span.bytes, in: txn) else {
            return AuditAnchor()
        }
        return try decode(tables.audit) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in try AuditAnchor(reading: &reader)
            }
        }
    }

    /// Returns the first `limit` pending records in key order. Among those keyed by log index, these are the oldest.
    ///
    /// - Parameter isSkipped: Selects records that are neither decrypted nor counted.
    package func pendingAuditRecords(
        of node: NodeID, limit: Int, skipping isSkipped: (PendingAuditRecords.Key) -> Bool = { _ in false }
    ) throws -> [PendingAuditRecords] {
        try environment.read { txn in
            var records = [PendingAuditRecords]()
            var row = [UInt8]()
            try tables.audit.raw.forEach(prefix: PendingAuditRecords.Key.prefix(node).span.bytes, in: txn) {
                key, sealed in
                guard records.count < limit else { return .stop }
                let recordKey = try PendingAuditRecords.Key(decoding: key)
                guard !isSkipped(recordKey) else { return .continue }
                try keyring.openRecord(sealed, table: tables.audit.name, key: key, into: &row)
                records.append(
                    try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
                        try PendingAuditRecords.read(recordKey, from: &reader)
                    })
                return .continue
            }
            return records
        }
    }
}

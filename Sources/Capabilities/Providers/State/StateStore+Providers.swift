internal import ByteCodec
internal import Keyring
internal import LMDB
internal import State

/// The two rows that each allowed issuer has in the `cluster` table. They are not replicated to other regions.
enum ProviderRow: String {
    case rule = "provider-rule/"
    case record = "provider-keys/"

    /// - Parameter name: The issuer's canonical name, from ``ProviderRule/canonicalName(of:)``.
    func key(_ name: String) -> [UInt8] { Array((rawValue + name).utf8) }
}

extension StateStore {
    func providerRule(_ name: String) throws -> ProviderRule? {
        try environment.read { txn in try providerRule(name, in: txn) }
    }

    func providerRule(_ name: String, in txn: borrowing some Transaction & ~Copyable) throws -> ProviderRule? {
        try providerRow(.rule, name, in: txn) { reader throws(DecodingFailure) in try reader.providerRule() }
    }

    func providerRecord(_ name: String) throws -> ProviderRecord? {
        try environment.read { txn in try providerRecord(name, in: txn) }
    }

    func providerRecord(_ name: String, in txn: borrowing some Transaction & ~Copyable) throws -> ProviderRecord? {
        try providerRow(.record, name, in: txn) { reader throws(DecodingFailure) in try reader.providerRecord() }
    }

    /// Sorted by name.
    func providerRecords() throws -> [(name: String, record: ProviderRecord)] {
        try environment.read { txn in
            var records: [(name: String, record: ProviderRecord)] = []
            for name in try providerNames(in: txn) {
                if let record = try providerRecord(name, in: txn) { records.append((name, record)) }
            }
            return records
        }
    }

    func providerNames(in txn: borrowing some Transaction & ~Copyable) throws -> [String] {
        let prefix = ProviderRow.record.key("")
        var names: [String] = []
        try tables.cluster.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, _ in
            names.append(key.withUnsafeBytes { String(decoding: $0.dropFirst(prefix.count), as: UTF8.self) })
            return .continue
        }
        return names
    }

    private func providerRow<Row>(
        _ kind: ProviderRow, _ name: String, in txn: borrowing some Transaction & ~Copyable,
        _ read: (inout ByteReader) throws(DecodingFailure) -> Row
    ) throws -> Row? {
        let key = kind.key(name)
        guard let row = try open(tables.cluster, key: key.span.bytes, in: txn) else { return nil }
        return try decode(tables.cluster) { try ByteReader.decode(row.span.bytes, read) }
    }
}

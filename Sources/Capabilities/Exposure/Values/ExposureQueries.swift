internal import ByteCodec
internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

extension StateStore {
    var exposure: ExposureQueries { ExposureQueries(store: self) }
}

/// Reads secrets and parameters alike, to find the values that are exposed.
struct ExposureQueries: Sendable {
    let store: StateStore

    /// Visits a table's keys without decrypting any row, so that a damaged row does not hide the later ones. `visit`
    /// runs outside a transaction.
    func forEachRowKey(of table: StateTable, prefix: [UInt8] = [], _ visit: ([UInt8]) throws -> Void) throws {
        var lastKey: [UInt8]?
        repeat {
            let keys = try rowKeys(of: table, prefix: prefix, after: lastKey, limit: 100)
            try keys.forEach(visit)
            lastKey = keys.last
        } while lastKey != nil
    }

    func rowKeys(of table: StateTable, prefix: [UInt8], after lastKey: [UInt8]?, limit: Int) throws -> [[UInt8]] {
        let start: Start<[UInt8]> = lastKey.map { .after($0) } ?? .edge
        var keys: [[UInt8]] = []
        try store.environment.read { txn in
            try table.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { key, _ in
                keys.append(key.withUnsafeBytes { [UInt8]($0) })
                return keys.count < limit ? .continue : .stop
            }
        }
        return keys
    }

    /// - Returns: Nil unless the secret in this row existed at `time`.
    func secretARN(at key: [UInt8], createdUntil time: Timestamp) throws -> String? {
        let secret = try store.environment.read { txn in try store.secrets.record(row: key, in: txn) }
        return secret.flatMap { $0.createdAt <= time ? store.secrets.arn(of: $0).description : nil }
    }

    func parameterARN(at key: [UInt8]) throws -> String? {
        try store.environment.read { txn in try store.parameters.id(at: key, in: txn) }?.arn(in: store.scope)
    }

    /// Lists the ARNs of an account's secrets that existed at `time`, and optionally of its parameters.
    ///
    /// - Returns: Also a description of each row that cannot be read.
    func resourceARNs(of account: AccountID, createdUntil time: Timestamp, includesParameters: Bool) throws -> (
        arns: [String], unreadable: [String]
    ) {
        var arns: [String] = []
        var unreadable: [String] = []
        func collect(_ table: StateTable, _ noun: String, _ read: ([UInt8]) throws -> String?) throws {
            try forEachRowKey(of: table, prefix: StateKeys.account(account).array) { key in
                do {
                    if let arn = try read(key) { arns.append(arn) }
                } catch {
                    unreadable.append("the \(noun) \(StateKeys.describe(key))")
                }
            }
        }
        try collect(store.tables.secrets, "secret") { try secretARN(at: $0, createdUntil: time) }
        if includesParameters { try collect(store.tables[.parameters], "parameter", parameterARN) }
        return (arns, unreadable)
    }
}

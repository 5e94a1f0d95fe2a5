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
        var start: Start<[UInt8]> = .edge
        while true {
            var keys: [[UInt8]] = []
            try store.environment.read { txn in
                try table.raw.forEach(prefix: prefix.span.bytes, from: start, in: txn) { key, _ in
                    keys.append(key.withUnsafeBytes { [UInt8]($0) })
                    return keys.count < 100 ? .continue : .stop
                }
            }
            guard let lastKey = keys.last else { return }
            try keys.forEach(visit)
            start = .after(lastKey)
        }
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
        try collect(store.tables.secrets, "secret") { key in
            let secret = try store.environment.read { txn in try store.secrets.record(row: key, in: txn) }
            return secret.flatMap { $0.createdAt <= time ? store.secrets.arn(of: $0).description : nil }
        }
        if includesParameters {
            try collect(store.tables[.parameters], "parameter") { key in
                try store.environment.read { txn in try store.parameters.id(at: key, in: txn) }?.arn(in: store.scope)
            }
        }
        return (arns, unreadable)
    }
}

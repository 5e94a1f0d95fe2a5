import ByteCodec
import Keyring
package import LMDB
import Synchronization

/// Verifies that the stored rows are those that were written.
extension StateStore {
    /// Verifies the state file of a directory before LMDB opens it. A missing file passes.
    ///
    /// - Throws: ``StateDamage``, `LMDBError`.
    package static func verifyFile(in directory: String, schema: Schema) throws {
        try StateDamage.translating {
            guard let reader = try FileReader(directory: directory), try reader.verify() == .noChecksums else { return }
            let format = try reader.stateFormat()
            guard format != nil || reader.nonEmptyTables.isEmpty else {
                throw StateDamage(cause: "it does not say which format it has")
            }
            // Opening the state refuses a format that this release does not know.
            guard let level = format.flatMap({ FeatureLevel(format: $0) }) else { return }
            // Below this level, an earlier release without checksums may have run; `init` then checks the rows.
            guard level < .v0_10 else { throw StateDamage(cause: "its checksums are missing or outdated") }
            if let name = reader.nonEmptyTables.first(where: { schema.table(named: $0) == nil }) {
                throw StateDamage(cause: "it has a table \(name.debugDescription), which does not exist")
            }
        }
    }

    /// Verifies the last commit against its checksums while the state is in use. Callable from any thread.
    ///
    /// - Parameter didRead: Called with the number of bytes after each read. Freed pages are not reused until this
    ///   returns.
    /// - Throws: ``StateDamage``, `LMDBError`, or what `didRead` throws.
    package func verify(didRead: @escaping (Int) throws -> Void = { _ in }) throws {
        try StateDamage.translating {
            try environment.readFile { reader, _ in
                reader.didRead = didRead
                guard try reader.verify() == .intact else {
                    throw StateDamage(cause: "its checksums are missing or outdated")
                }
            }
        }
    }

    /// Decrypts every sealed row and every value, and cross-checks tables that depend on each other. Meant for rows
    /// that have no checksums yet.
    ///
    /// - Returns: The counts from each table's ``TableDescription/verify``, by table name.
    /// - Throws: ``StateDamage``, `LMDBError`.
    @discardableResult
    package func checkRows() throws -> [String: TableCheck] {
        try StateDamage.translating {
            var plaintext: [UInt8] = []
            for table in schema.tables where table.isSealed {
                try environment.read { txn in
                    try tables[table].raw.forEach(in: txn) { key, sealed in
                        guard (try? keyring.openRecord(sealed, table: table.name, key: key, into: &plaintext)) == nil
                        else { return .continue }
                        throw StateDamage(undecryptableRow: key, of: table.name)
                    }
                }
            }
            var checks: [String: TableCheck] = [:]
            // Goes in reverse order, so that a missing key is reported before the values that it would have decrypted.
            for table in schema.tables.reversed() { checks[table.name] = try table.verify?(self) }
            return checks
        }
    }

    // MARK: Trust

    /// False once a read has found damage, or while ``isQuarantined`` is set. The node then serves no clients.
    package var isTrusted: Bool { !isQuarantined && !environment.hasSeenDamage }

    /// Set by the node when the state is known to be damaged, or differs from that of the majority.
    package var isQuarantined: Bool {
        get { quarantined.load(ordering: .relaxed) }
        set { quarantined.store(newValue, ordering: .relaxed) }
    }

    /// Requests a verification, because a row failed to decrypt or contradicted another.
    package func suspectDamage() { suspectedDamageHandler.withLock { $0 }?() }

    /// - Parameter handler: Called by ``suspectDamage()``, and when a read finds damage. It must not block.
    package func onSuspectedDamage(_ handler: (@Sendable () -> Void)?) {
        suspectedDamageHandler.withLock { $0 = handler }
        environment.onDamage(handler)
    }
}

extension FileReader {
    /// The level of a state file, which this leaves unchanged. Nil if it has no cluster yet, or an unknown format.
    package func clusterLevel() throws -> FeatureLevel? {
        guard nonEmptyTables.contains(TableDescription.cluster.name) else { return nil }
        return try stateFormat().flatMap { FeatureLevel(format: $0) }
    }

    fileprivate func stateFormat() throws -> UInt8? {
        var format: UInt8?
        try forEachRow(of: TableDescription.meta.name) { key, value in
            if key.text == "format" { format = UInt8(value.text) }
        }
        return format
    }
}

extension StateDamage {
    init(undecryptableRow key: RawSpan, of table: String) {
        cause = "the row \(StateKeys.describe(key.array)) of the table \"\(table)\" does not decrypt"
    }
}

extension StateKeys {
    /// Formats a key for display. Most keys are an account or a number, followed by a name.
    package static func describe(_ key: [UInt8]) -> String {
        func text(_ bytes: some Collection<UInt8>) -> String {
            let words = bytes.split { !(0x21...0x7E).contains($0) }.map { String(decoding: $0, as: UTF8.self) }
            return "'\(words.joined(separator: " ").prefix(200))'"
        }
        guard key.count >= 8, key[0] == 0, key[1] == 0 else { return text(key) }
        let number = key.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return key.count == 8 ? "\(number)" : "\(text(key.dropFirst(8))) of \(number)"
    }
}

extension RawSpan {
    package var array: [UInt8] { withUnsafeBytes { [UInt8]($0) } }

    fileprivate var text: String { withUnsafeBytes { String(decoding: $0, as: UTF8.self) } }
}

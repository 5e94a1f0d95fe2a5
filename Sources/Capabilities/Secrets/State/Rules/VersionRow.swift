import ByteCodec
import Keyring
package import LMDB
package import State

/// The row of a version that has lost its last label, in the `versions` table, from ``FeatureLevel/v0_3`` on: `format |
/// version`, sealed.
///
/// The row's key is the next free value number when the version loses its label. New rows thus go to the end of the
/// table, and a commit writes few pages, whichever secrets they belong to. A secret's row lists its version rows in a
/// ``VersionIndex``.
enum VersionRow {
    private static let format: UInt8 = 1

    static func encode(_ version: SecretVersion, to writer: inout some ByteWriter) {
        writer.write(format)
        version.encode(to: &writer)
    }

    static func decode(_ bytes: RawSpan) throws(DecodingFailure) -> SecretVersion {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(format)
            let version = try reader.secretVersion()
            guard !version.isLabelled else { throw .unknownValue }
            return version
        }
    }
}

/// Loads unlabelled versions, from either layout.
extension SecretQueries {
    /// Loads the version with that ID into the record, if it is an unlabelled one.
    package func load(_ id: VersionID, into record: inout SecretRecord, in txn: borrowing some Transaction & ~Copyable)
        throws
    {
        guard record.others.mayContain(id), record.version(id) == nil else { return }
        let idHash = id.mark
        switch record.others {
        case .inRecord(let versions):
            for (position, candidate) in versions.enumerated() where candidate.mark == idHash {
                let version = try version(candidate, in: txn)
                if version.id == id { return record.insertLoaded(version, at: position) }
            }
        case .separateRows(let index):
            for (position, entry) in index.entries.enumerated() where entry.idHashPrefix == UInt16(idHash >> 16) {
                let version = try version(entry, in: txn)
                if version.id == id { return record.insertLoaded(version, at: position) }
            }
        }
    }

    /// Loads the oldest version that may be evicted at `time`, if there is one.
    func loadOldest(
        removableAt time: Timestamp, into record: inout SecretRecord, in txn: borrowing some Transaction & ~Copyable
    ) throws {
        switch record.others {
        case .inRecord(let versions):
            guard let position = versions.firstIndex(where: { $0.createdAt.isOldEnoughToEvict(at: time) }) else {
                return
            }
            record.insertLoaded(try version(versions[position], in: txn), at: position)
        case .separateRows(let index):
            // The entries are in the order in which they lost their labels, so they must be sorted by age.
            for (position, entry) in index.entries.enumerated().sorted(by: {
                $0.element.valueNumber < $1.element.valueNumber
            }) {
                let version = try version(entry, in: txn)
                if version.createdAt.isOldEnoughToEvict(at: time) { return record.insertLoaded(version, at: position) }
            }
        }
    }

    /// Loads all versions into a record.
    package func loadVersions(into record: inout SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws {
        switch record.others {
        case .inRecord(let versions):
            record.versions += try versions.map { try version($0, in: txn) }
            record.others = .inRecord([])
        case .separateRows(let index):
            record.versions += try index.entries.map { try version($0, in: txn) }
            record.others = .separateRows(VersionIndex())
        }
        record.versions.sort { $0.valueNumber < $1.valueNumber }
    }

    private func version(_ entry: VersionIndex.Entry, in txn: borrowing some Transaction & ~Copyable) throws
        -> SecretVersion
    {
        guard
            let row = try store.open(store.tables.versions, key: StateKeys.number(entry.rowNumber).span.bytes, in: txn)
        else {
            throw StoreError.corrupted(table: store.tables.versions.name)
        }
        var version = try store.decode(store.tables.versions) { try VersionRow.decode(row.span.bytes) }
        guard version.valueNumber == entry.valueNumber else {
            throw StoreError.corrupted(table: store.tables.versions.name)
        }
        version.rowNumber = entry.rowNumber
        return version
    }

    private func version(_ deprecated: DeprecatedVersion, in txn: borrowing some Transaction & ~Copyable) throws
        -> SecretVersion
    {
        guard let row = try store.tables.values.raw.get(StateKeys.number(deprecated.valueNumber).span.bytes, in: txn)
        else {
            throw StoreError.corrupted(table: store.tables.values.name)
        }
        let version = try store.decode(store.tables.values) { try ValueRow.version(deprecated, decoding: row) }
        guard DeprecatedVersion(version) == deprecated else {
            throw StoreError.corrupted(table: store.tables.values.name)
        }
        return version
    }
}

extension Timestamp {
    /// Whether an unlabelled version with this creation time may be evicted at `time`.
    package func isOldEnoughToEvict(at time: Timestamp) -> Bool {
        adding(milliseconds: StateLimits.versionAgeBeforeRemovalMilliseconds) <= time
    }
}

extension SecretRecord {
    /// Moves a loaded version from the record's unloaded versions (`others`) into `versions`.
    fileprivate mutating func insertLoaded(_ version: SecretVersion, at position: Int) {
        versions.insert(version, at: versions.firstIndex { $0.valueNumber > version.valueNumber } ?? versions.endIndex)
        switch others {
        case .inRecord(var versions):
            versions.remove(at: position)
            others = .inRecord(versions)
        case .separateRows(let index):
            var entries = index.entries
            entries.remove(at: position)
            others = .separateRows(VersionIndex(entries))
        }
    }
}

/// Keeps the rows of versions in sync with the record.
extension Transition {
    /// Writes a row for each loaded version without labels, and deletes the row of each version that has regained a
    /// label.
    package mutating func saveVersions(of record: inout SecretRecord, in txn: inout WriteTransaction) throws {
        guard case .separateRows = record.others else { return }
        for position in record.versions.indices {
            let rowNumber = record.versions[position].rowNumber
            let isLabelled = record.versions[position].isLabelled
            if !isLabelled {
                let rowNumber = rowNumber ?? takeValueNumber()
                record.versions[position].rowNumber = rowNumber
                let version = record.versions[position]
                try seal(tables.versions, key: StateKeys.number(rowNumber).span.bytes, in: &txn) {
                    VersionRow.encode(version, to: &$0)
                }
            } else if let rowNumber {
                record.versions[position].rowNumber = nil
                try delete(tables.versions, key: StateKeys.number(rowNumber).span.bytes, in: &txn)
            }
        }
    }

    /// Removes a version's value, and its row if it has one.
    package mutating func remove(_ version: SecretVersion, in txn: inout WriteTransaction) throws {
        try delete(tables.values, key: StateKeys.number(version.valueNumber).span.bytes, in: &txn)
        if let rowNumber = version.rowNumber {
            try delete(tables.versions, key: StateKeys.number(rowNumber).span.bytes, in: &txn)
        }
    }

    /// Migrates a secret's row and its versions to the layout of ``FeatureLevel/v0_3``.
    mutating func migrateVersions(ofSecretAt row: [UInt8], in txn: inout WriteTransaction) throws {
        guard var record = try store.secrets.record(row: row, in: txn), case .inRecord = record.others else { return }
        try store.secrets.loadVersions(into: &record, in: txn)
        record.others = .separateRows(VersionIndex())
        try saveVersions(of: &record, in: &txn)
        try seal(tables.secrets, key: row.span.bytes, in: &txn) { record.encode(to: &$0) }
    }
}

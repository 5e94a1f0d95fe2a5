package import ByteCodec
package import LMDB

/// Records that the cluster has started from older disks or a recovery, and lacks changes that its backup or a region
/// has (regions.md R29, R35). The cluster is then a copy, like a restored one, but keeps its backups and notifications.
///
/// The row ends with the ``RestorePause``. Since ``FeatureLevel/v0_12``.
package struct RevertRecord: Equatable, Sendable {
    /// A backup series that continues this cluster's log with other entries.
    package struct NewerBackup: Equatable, Sendable {
        package var series: String
        /// The last entry that the series is certain to share with this cluster's log.
        package var sharedIndex: UInt64
        /// The period of the entries that only the series has.
        package var from: Timestamp
        package var until: Timestamp

        package init(series: String, sharedIndex: UInt64, from: Timestamp, until: Timestamp) {
            self.series = series
            self.sharedIndex = sharedIndex
            self.from = from
            self.until = until
        }
    }

    package enum Evidence: Equatable, Sendable {
        case backup(NewerBackup)
        /// - `isContested`: Whether another cluster with this one's identity is delivering to the region.
        case region(String, isContested: Bool)
    }

    package var detectedAt: Timestamp
    package var backup: NewerBackup?
    /// The region that was found to be ahead.
    package var region: String?
    package var isContested = false
    /// Whether the operator has confirmed a plan that covers this evidence. Only then can the pause end.
    package var isAccepted = false
}

extension RevertRecord: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("revert".utf8)
    private static let format: UInt8 = 1

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            detectedAt: try reader.read(), backup: try reader.read(),
            region: try reader.optionalText(max: StateLimits.regionBytesMax), isContested: try reader.flag(),
            isAccepted: try reader.flag())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(detectedAt)
        bytes.write(backup)
        bytes.write(optional: region) { $0.write($1) }
        bytes.write(isContested)
        bytes.write(isAccepted)
    }
}

extension RevertRecord.NewerBackup: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            series: try reader.text(), sharedIndex: try reader.number(), from: try reader.read(),
            until: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(series)
        bytes.write(sharedIndex)
        bytes.write(from)
        bytes.write(until)
    }
}

extension RevertRecord.Evidence: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .backup(try reader.read())
        case 2: self = .region(try reader.text(max: StateLimits.regionBytesMax), isContested: try reader.flag())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .backup(let backup):
            bytes.write(UInt8(1))
            bytes.write(backup)
        case .region(let name, let isContested):
            bytes.write(UInt8(2))
            bytes.write(name)
            bytes.write(isContested)
        }
    }
}

extension StateStore {
    package func revert() throws -> RevertRecord? { try get(RevertRecord.key) }

    package func revert(in txn: borrowing some Transaction & ~Copyable) throws -> RevertRecord? {
        try get(RevertRecord.key, in: txn)
    }
}

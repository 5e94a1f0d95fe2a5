package import ByteCodec
package import LMDB
internal import Logging
package import ParameterStore
package import State

/// A parameter whose primary was deleted, or whose history has diverged, kept for a recovery window. It is invisible to
/// API calls.
///
/// Its sealed row is in the table `regions`: `format | region | time | deletion date | parameter`.
package struct ReplacedParameter: Equatable, Sendable {
    /// Rows sort by the end of their recovery window.
    package struct Key: Equatable, Sendable {
        package var deletionDate: Timestamp
        var number: UInt64

        package var rowKey: RowKey<ReplacedParameter> { ReplacedParameter.makeKey(write) }
    }

    /// The recovery window of a replica whose primary was deleted.
    package static let removedRecoveryWindowDays = 7
    /// The recovery window of a parameter with versions that may exist nowhere else.
    package static let divergedRecoveryWindowDays = 30
    private static let format: UInt8 = 1

    /// The region of the parameter's primary.
    package var region: String
    package var replacedAt: Timestamp
    package var deletionDate: Timestamp
    package var parameter: ArchivedParameter

    package init(region: String, replacedAt: Timestamp, deletionDate: Timestamp, parameter: ArchivedParameter) {
        self.region = region
        self.replacedAt = replacedAt
        self.deletionDate = deletionDate
        self.parameter = parameter
    }

    package var key: Key { Key(deletionDate: deletionDate, number: parameter.number) }
}

extension ReplacedParameter: RegionRow {
    package static let prefix: [UInt8] = [22]

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            region: try reader.regionName(), replacedAt: try reader.timestamp(),
            deletionDate: try reader.timestamp(), parameter: try ArchivedParameter(from: &reader))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(region)
        bytes.write(replacedAt)
        bytes.write(deletionDate)
        parameter.write(to: &bytes)
    }
}

extension ReplacedParameter.Key: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(deletionDate: try reader.timestamp(), number: try reader.number())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(deletionDate)
        bytes.write(number)
    }
}

extension ReplicaQueries {
    /// Visits the replaced parameters by deletion date, skipping those whose date is not after `start`.
    package func forEachReplacedParameter(after start: Timestamp? = nil, _ body: (ReplacedParameter) -> Step) throws {
        let from: Start<[UInt8]> =
            start.map { .after(ReplacedParameter.Key(deletionDate: $0, number: .max).rowKey.bytes) } ?? .edge
        try store.environment.read { txn in
            try store.scan(ReplacedParameter.all, from: from, in: txn) { _, replaced in body(replaced) }
        }
    }

    /// Returns replaced parameters whose recovery window has ended.
    package func expiredReplacedParameters(after start: Timestamp? = nil, by time: Timestamp, limit: Int) throws
        -> [ReplacedParameter]
    {
        var expired: [ReplacedParameter] = []
        try forEachReplacedParameter(after: start) { replaced in
            guard expired.count < limit, replaced.deletionDate <= time else { return .stop }
            expired.append(replaced)
            return .continue
        }
        return expired
    }
}

extension Salvage {
    func salvageReplacedParameters() throws {
        let rows = try store.rows(ReplacedParameter.all)
        try store.environment.write { txn in
            for replaced in rows where try !keepReadableVersions(of: replaced.parameter, in: &txn) {
                let key = replaced.key.rowKey.bytes
                try store.tables.regions.raw.delete(key.span.bytes, in: &txn)
            }
        }
    }
}

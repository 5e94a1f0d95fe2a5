package import ByteCodec
package import State

/// A caller whose failover calls a region has served. Encoded as `ARN | address | time`.
package struct FailoverClient: Equatable, Sendable {
    package static let arnBytesMax = 1_024
    package static let addressBytesMax = 128

    /// All sessions of a role count as one client.
    package var arn: String
    /// The source of the last call; empty if it is unknown.
    package var address: String
    package var lastCallAt: Timestamp

    package init(arn: String, address: String, lastCallAt: Timestamp) {
        self.arn = arn
        self.address = address
        self.lastCallAt = lastCallAt
    }
}

extension FailoverClient: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            arn: try reader.text(max: Self.arnBytesMax), address: try reader.text(max: Self.addressBytesMax),
            lastCallAt: try reader.timestamp())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(arn)
        bytes.write(address)
        bytes.write(lastCallAt)
    }
}

/// The most recent clients that one region has served for the other, newest first. Since ``FeatureLevel/v0_13``.
package struct FailoverClients: Equatable, Sendable {
    package static let countMax = 50
    /// How long a served call makes a region stand in. Many programs read their secrets only when they start.
    package static let recentMilliseconds: Int64 = 24 * 3_600_000

    package private(set) var all: [FailoverClient]

    /// Keeps the last call of each of the ``countMax`` most recent clients.
    package init(_ clients: [FailoverClient] = []) {
        var seen: Set<String> = []
        let sorted = clients.sorted { ($1.lastCallAt, $0.arn, $0.address) < ($0.lastCallAt, $1.arn, $1.address) }
        all = Array(sorted.filter { seen.insert($0.arn).inserted }.prefix(Self.countMax))
    }

    package func recent(at now: Timestamp) -> [FailoverClient] {
        all.filter { now < $0.lastCallAt.adding(milliseconds: Self.recentMilliseconds) }
    }
}

/// Encoded as `format | list of clients`.
extension FailoverClients: RegionRow {
    package static let prefix: [UInt8] = [59, 15]
    private static let format: UInt8 = 1

    /// - Parameter server: Whether this region has served the clients of `region`, or the reverse.
    package static func key(servedBy server: StoredFacts.Author, of region: String) -> RowKey<Self> {
        makeKey {
            $0.write(server.rawValue)
            $0.write(region)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        all = try reader.list(max: Self.countMax)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(list: all)
    }
}

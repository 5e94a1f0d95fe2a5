package import ByteCodec
import Crypto
package import Encodings
import State

/// Another cluster that exchanges replicas with this one, as agreed by both operators.
package struct Region: Equatable, Sendable {
    /// An AWS-style region name, such as `eu-west-1`.
    package var name: String
    package var clusterID: String
    /// The CA that issues the region's node certificates. No other CA is trusted for the region.
    package var caPEM: String
    /// The peer addresses of the region's nodes. Empty if the region cannot be dialled, and dials this cluster instead.
    package var endpoints: [NodeAddress]

    package init(name: String, clusterID: String, caPEM: String, endpoints: [NodeAddress]) {
        self.name = name
        self.clusterID = clusterID
        self.caPEM = caPEM
        self.endpoints = endpoints
    }
}

extension Region: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            name: try reader.regionName(), clusterID: try reader.text(max: StateLimits.clusterIDBytesMax),
            caPEM: try reader.text(max: StateLimits.certificateBytesMax),
            endpoints: try reader.storedEndpoints())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(name)
        bytes.write(clusterID)
        bytes.write(caPEM)
        bytes.write(list: endpoints) { $0.write($1) }
    }
}

/// The addresses that the operator configured when pairing. The addresses that nodes report may not be reachable from
/// the other region.
package struct ConfiguredEndpoints: Equatable, Sendable {
    /// Where this cluster can reach the other region's nodes. Used for as long as the regions are paired.
    package var remote: [NodeAddress] = []
    /// Where the other region can reach this cluster's nodes; nil for their peer addresses.
    package var local: [NodeAddress]?

    package init(remote: [NodeAddress] = [], local: [NodeAddress]? = nil) {
        self.remote = remote
        self.local = local
    }
}

extension ConfiguredEndpoints: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            remote: try reader.storedEndpoints(),
            local: try reader.optional { reader throws(DecodingFailure) in try reader.storedEndpoints() })
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(list: remote) { $0.write($1) }
        bytes.write(optional: local) { $0.write(list: $1) { $0.write($1) } }
    }
}

/// A paired region, as stored in the replicated state.
///
/// Session numbers and history IDs are random, so that none repeats after a restore from a backup.
package struct RegionRecord: Equatable, Sendable {
    package var region: Region
    /// The addresses that the operator configured.
    package var configuredEndpoints = ConfiguredEndpoints()
    /// The nodes that are accepted as members of the region.
    package var members = RegionMembership()
    /// Whether deliveries to the region are paused.
    package var isPaused = false
    /// The session in which the region may deliver to this cluster; 0 if there is none.
    package var session: UInt64 = 0
    /// The history ID: identifies this cluster's history of deliveries received from the region. Changes after a
    /// restore, which may lose some of them.
    package var localHistoryID: UInt64 = 0
    /// The history ID that the region last reported. While it is unchanged, the region still has everything that was
    /// delivered to it.
    package var remoteHistoryID: UInt64 = 0
    /// This cluster's most recent takeover from the region.
    package var lastPromotion: Promotion?

    /// The record of a region that is about to be paired.
    package static func unpaired(_ region: Region) -> RegionRecord { RegionRecord(region: region) }
}

extension RegionRecord: RegionRow {
    package static let prefix: [UInt8] = [1]
    private static let format: UInt8 = 1

    static func key(of name: String) -> RowKey<Self> { makeKey { $0.write(raw: name.utf8.span.bytes) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            region: try reader.read(), configuredEndpoints: try reader.read(),
            members: try reader.read(), isPaused: try reader.flag(),
            session: try reader.number(), localHistoryID: try reader.number(), remoteHistoryID: try reader.number(),
            lastPromotion: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(region)
        bytes.write(configuredEndpoints)
        bytes.write(members)
        bytes.write(isPaused)
        bytes.write(session)
        bytes.write(localHistoryID)
        bytes.write(remoteHistoryID)
        bytes.write(lastPromotion)
    }
}

/// A stored single-use pairing token.
struct RegionTokenRecord: Equatable, Sendable {
    private static let format: UInt8 = 1

    /// Anyone who knows this key can use the token, so the row is sealed and stored under the key's hash.
    var key: Digest
    var expiresAt: Timestamp
    /// The cluster that used the token; nil while it is unused.
    var clusterID: String?
}

extension RegionTokenRecord: RegionRow {
    static let prefix: [UInt8] = [2]

    /// Hashes the token, because LMDB keys are stored unencrypted.
    static func key(of token: Digest) -> RowKey<Self> { makeKey { $0.write(SHA256.hash(token.bytes.span.bytes)) } }

    var rowKey: RowKey<Self> { Self.key(of: key) }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(
            key: try reader.digest(), expiresAt: try reader.timestamp(),
            clusterID: try reader.optionalText(max: StateLimits.clusterIDBytesMax))
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(key)
        bytes.write(expiresAt)
        bytes.write(optional: clusterID)
    }
}

extension Region {
    /// Whether `text` is a valid region name. Names appear in every ARN and signature, so they are limited to the
    /// characters that AWS uses.
    package static func isValidName(_ text: String) -> Bool { RegionName.isValid(text) }
}

extension ByteReader {
    package mutating func regionName() throws(DecodingFailure) -> String { try text(max: StateLimits.regionBytesMax) }

    mutating func storedEndpoints() throws(DecodingFailure) -> [NodeAddress] {
        try list(max: StateLimits.regionEndpointsMax) { reader throws(DecodingFailure) in try reader.nodeAddress() }
    }
}

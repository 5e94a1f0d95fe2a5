package import ByteCodec
package import LMDB
package import State

/// What the sender says about itself with each copy of a secret or parameter. Sent only if both regions are at
/// ``FeatureLevel/v0_11``.
package struct CopyHeader: Equatable, Sendable {
    /// Precedes a header, in place of the tag of the copy's change. That tag then follows the header.
    private static let tag: UInt8 = 56

    /// The sender's log entry that last queued the resource.
    package var position: TimelinePosition
    /// The ``SecretReplication/Replica/isEstablished`` of the receiver's replica.
    var isEstablished = false
    /// The promotion epoch that the sender knows, if it has a replica whose primary is in the receiver's region.
    var followedEpoch: UInt32?
    package var attribution: ChangeAttribution?

    /// An upper bound of the encoded size.
    package var byteCount: Int { 24 + (attribution?.byteCount ?? 0) }

    package func write(to writer: inout some ByteWriter) {
        writer.write(Self.tag)
        writer.write(position)
        writer.write(isEstablished)
        writer.write(optional: followedEpoch) { $0.write($1) }
        writer.write(optional: attribution) { $1.write(to: &$0) }
    }

    /// Returns nil, and consumes nothing, if the copy has no header.
    package static func read(from reader: inout ByteReader) throws(DecodingFailure) -> CopyHeader? {
        var lookahead = reader
        guard try lookahead.number(UInt8.self) == tag else { return nil }
        try reader.expect(tag)
        return CopyHeader(
            position: try reader.timelinePosition(), isEstablished: try reader.flag(),
            followedEpoch: try reader.flag() ? try reader.number(UInt32.self) : nil,
            attribution: try reader.flag() ? try ChangeAttribution(from: &reader) : nil)
    }
}

/// Builds the headers of one batch.
package struct CopyHeaderBuilder {
    private let region: String
    private let timeline: TimelineID

    package init(to region: String, of store: StateStore, in txn: borrowing ReadTransaction) throws {
        self.region = region
        timeline = try store.timeline(in: txn).id
    }

    package func header(for row: DeliveryRow, _ replication: SecretReplication?) -> CopyHeader {
        CopyHeader(
            position: TimelinePosition(timeline: timeline, index: row.logIndex),
            isEstablished: replication?.replica(in: region)?.isEstablished == true,
            followedEpoch: replication?.isReplica(of: region) == true ? replication?.promotionEpoch : nil,
            attribution: row.attribution)
    }
}

package import ByteCodec
package import LMDB

/// A cluster that was never restored, recovered or superseded has no such row.
package struct TimelineRow: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("timeline".utf8)
    private static let format: UInt8 = 1

    let timeline: ClusterTimeline

    init(_ timeline: ClusterTimeline) { self.timeline = timeline }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        timeline = try reader.clusterTimeline()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(timeline)
    }
}

extension StateStore {
    /// Returns the timeline that this node acts on: the stored one, but superseded while ``ServingCache/isFenced``.
    package func timeline() throws -> ClusterTimeline {
        let isFenced = servingCache.isFenced
        var timeline = try environment.read { txn in try self.timeline(in: txn) }
        if isFenced { timeline.role = .superseded }
        return timeline
    }

    /// Below ``FeatureLevel/v0_11``, `apply` never writes the row, so the ``RestorePause`` decides whether the cluster
    /// is a copy.
    package func timeline(in txn: borrowing some Transaction & ~Copyable) throws -> ClusterTimeline {
        guard var timeline = try get(TimelineRow.key, in: txn)?.timeline else {
            return try hasRestorePause(in: txn) ? ClusterTimeline(id: .founding, role: .copy) : .founding
        }
        if timeline.role == .copy, try !hasRestorePause(in: txn) { timeline.role = .successor }
        return timeline
    }
}

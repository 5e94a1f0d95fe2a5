internal import ByteCodec
package import LMDB

/// The timeline's row in the table `cluster`. A cluster that was never restored, recovered or superseded has none.
extension ClusterTimeline {
    fileprivate static let format: UInt8 = 1
    static let key = ShortBytes { $0.write(raw: "timeline".utf8.span.bytes) }

    var row: [UInt8] {
        var row = [Self.format]
        row.write(self)
        return row
    }
}

extension StateStore {
    package func timeline() throws -> ClusterTimeline { try environment.read { txn in try timeline(in: txn) } }

    /// Below ``FeatureLevel/v0_11``, `apply` never writes the row, so the ``RestorePause`` decides whether the cluster
    /// is a copy.
    package func timeline(in txn: borrowing some Transaction & ~Copyable) throws -> ClusterTimeline {
        let key = ClusterTimeline.key
        guard let row = try open(tables.cluster, key: key.span.bytes, in: txn) else {
            return try areRotationsPaused(in: txn) ? ClusterTimeline(id: .founding, role: .copy) : .founding
        }
        var timeline = try decode(tables.cluster) {
            try ByteReader.decode(row.span.bytes) { reader throws(DecodingFailure) in
                try reader.expect(ClusterTimeline.format)
                return try reader.clusterTimeline()
            }
        }
        if timeline.role == .copy, try !areRotationsPaused(in: txn) { timeline.role = .successor }
        return timeline
    }
}

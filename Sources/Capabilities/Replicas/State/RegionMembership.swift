package import ByteCodec
package import Raft
package import State

/// The membership of a region, as its nodes report it to paired regions.
package struct RegionMembership: Equatable, Sendable {
    package var activeNodeIDs: [NodeID]
    /// The time of the most recent node removal, by the region's own clocks.
    package var lastRemovalAt: Timestamp

    package init(activeNodeIDs: [NodeID] = [], lastRemovalAt: Timestamp = Timestamp(millisecondsSince1970: 0)) {
        self.activeNodeIDs = activeNodeIDs
        self.lastRemovalAt = lastRemovalAt
    }

    /// Returns true for a listed node, and for any node whose certificate was issued at or after the last removal of a
    /// node.
    ///
    /// - Parameter time: When the node's certificate was issued, in seconds since 1970.
    package func isCurrentNode(_ node: NodeID, issuedAt time: Int64) -> Bool {
        activeNodeIDs.contains(node) || Timestamp(millisecondsSince1970: time * 1_000) >= lastRemovalAt
    }

    /// Whether this membership replaces `other`. A removed or lagging node reports an earlier removal time or fewer
    /// nodes.
    package func isNewer(than other: RegionMembership) -> Bool {
        lastRemovalAt > other.lastRemovalAt
            || lastRemovalAt == other.lastRemovalAt && activeNodeIDs.count > other.activeNodeIDs.count
    }
}

extension RegionMembership: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            activeNodeIDs: try reader.list(max: StateLimits.regionEndpointsMax) { reader throws(DecodingFailure) in
                NodeID(try reader.number())
            },
            lastRemovalAt: try reader.timestamp())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(list: activeNodeIDs) { $0.write($1.raw) }
        bytes.write(lastRemovalAt)
    }
}

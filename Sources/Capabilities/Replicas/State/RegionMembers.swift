package import ByteCodec
package import Raft
package import State

/// The membership of a region, as its nodes report it to paired regions.
package struct RegionMembers: Equatable, Sendable {
    package var active: [NodeID]
    /// The time of the most recent node removal, by the region's own clocks.
    package var removedAt: Timestamp

    package init(active: [NodeID] = [], removedAt: Timestamp = Timestamp(millisecondsSince1970: 0)) {
        self.active = active
        self.removedAt = removedAt
    }

    /// Accepts a listed node, or any node whose certificate was issued at or after the last removal of a member.
    ///
    /// - Parameter time: When the node's certificate was issued, in seconds since 1970.
    package func admits(_ node: NodeID, issuedAt time: Int64) -> Bool {
        active.contains(node) || Timestamp(millisecondsSince1970: time * 1_000) >= removedAt
    }

    /// Whether this membership replaces `other`. A removed or lagging node reports an earlier removal time or fewer
    /// nodes.
    package func isNewer(than other: RegionMembers) -> Bool {
        removedAt > other.removedAt || removedAt == other.removedAt && active.count > other.active.count
    }
}

extension ByteWriter {
    package mutating func write(_ members: RegionMembers) {
        write(list: members.active) { $0.write($1.raw) }
        write(members.removedAt)
    }
}

extension ByteReader {
    package mutating func regionMembers() throws(DecodingFailure) -> RegionMembers {
        RegionMembers(
            active: try list(max: StateLimits.regionEndpointsMax) { reader throws(DecodingFailure) in
                NodeID(try reader.number())
            },
            removedAt: try timestamp())
    }
}

internal import ByteCodec
package import Raft

/// The binary encoding of a membership, used for the state machine's row and for snapshots:
///
///     format (1) | generation (8) | feature level (2) | voters | outgoing voters | learners
/// Each of the three lists is `number of nodes (2) | node ID (8) ...`.
extension Membership {
    private static let format: UInt8 = 1

    package var encoded: [UInt8] {
        var bytes = [Self.format]
        bytes.write(generation)
        bytes.write(featureLevel)
        for nodes in sets { bytes.write(list: nodes, length: .uint16) { $0.write($1.raw) } }
        return bytes
    }

    /// - Returns: Nil if the bytes are not a valid encoded membership.
    package init?(encoded bytes: [UInt8]) {
        let membership = try? ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            let generation: UInt64 = try reader.number()
            let featureLevel: UInt16 = try reader.number()
            func nodes() throws(DecodingFailure) -> [NodeID] {
                try reader.list(length: .uint16, elementBytesMin: 8) { reader throws(DecodingFailure) in
                    NodeID(try reader.number())
                }
            }
            return Membership(
                sets: [try nodes(), try nodes(), try nodes()], generation: generation, featureLevel: featureLevel)
        }
        guard let membership else { return nil }
        self = membership
    }
}

internal import ByteCodec
internal import Encodings
internal import Replicas
internal import State

/// Encodes the description of itself that a cluster sends to another region.
extension ByteWriter {
    mutating func write(regionInfo: Region) {
        for text in [regionInfo.name, regionInfo.clusterID, regionInfo.caPEM] { write(text) }
        write(endpoints: regionInfo.endpoints)
    }

    mutating func write(endpoints: [NodeAddress]) { write(list: endpoints) { $0.write($1.description) } }
}

extension ByteReader {
    /// Maximum size of any string in a region's description.
    private static let regionInfoTextBytesMax = 16_384

    mutating func regionInfoText() throws(DecodingFailure) -> String { try text(max: Self.regionInfoTextBytesMax) }

    mutating func regionInfo() throws(DecodingFailure) -> Region {
        Region(
            name: try regionInfoText(), clusterID: try regionInfoText(), caPEM: try regionInfoText(),
            endpoints: try endpoints())
    }

    mutating func endpoints() throws(DecodingFailure) -> [NodeAddress] {
        try list(max: StateLimits.regionEndpointsMax) { reader throws(DecodingFailure) in
            guard let address = NodeAddress(try reader.regionInfoText()) else { throw .malformedText }
            return address
        }
    }
}

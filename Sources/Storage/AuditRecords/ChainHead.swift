package import ByteCodec

/// The end of a chain of audit records: their count, and a keyed hash that covers all of them and their order.
package struct ChainHead: Equatable, Codable, Sendable {
    package static let empty = ChainHead(count: 0, link: AuditID(high: 0, low: 0))

    package var count: UInt64
    /// The chain hash: the last record's HMAC, which also covers the previous record's. The name is sent in JSON.
    package var link: AuditID

    package init(count: UInt64, link: AuditID) {
        self.count = count
        self.link = link
    }
}

extension ChainHead {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(count: try reader.number(), link: try AuditID(from: &reader))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(count)
        link.write(to: &bytes)
    }
}

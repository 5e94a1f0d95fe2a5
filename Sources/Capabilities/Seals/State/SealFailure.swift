package import ByteCodec
package import Raft
internal import State

/// Why a ``SealCommand`` is refused.
package enum SealFailure: Error, Hashable, Sendable {
    /// The change would leave the given node without a seal.
    case lastSeal(NodeID)
    case sealNameTaken
    case tooManySeals
}

extension SealFailure: StateRefusal {
    /// Each tag shares its first byte with those of ``ClusterFailure``.
    private enum Tag: UInt16, CaseIterable {
        case lastSeal = 0x1514
        case sealNameTaken = 0x1515
        case tooManySeals = 0x1516
    }

    package static let tags = Tag.allCases.map { Int($0.rawValue) }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch Tag(rawValue: UInt16(tag)) {
        case .lastSeal: self = .lastSeal(NodeID(try reader.number()))
        case .sealNameTaken: self = .sealNameTaken
        case .tooManySeals: self = .tooManySeals
        case nil: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .lastSeal(let node):
            bytes.write(Tag.lastSeal.rawValue)
            bytes.write(node.raw)
        case .sealNameTaken: bytes.write(Tag.sealNameTaken.rawValue)
        case .tooManySeals: bytes.write(Tag.tooManySeals.rawValue)
        }
    }
}

package import ByteCodec
import Keyring
import Raft
package import State

extension SealRecord: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("seals".utf8)
    private static let format: UInt8 = 1

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(seals: sharedSeals)
        bytes.write(list: ownSealsSortedByNode) {
            $0.write($1.node.raw)
            $0.write(seals: $1.seals)
        }
        bytes.write(closeNumber)
        bytes.write(list: closedNodes.map(\.raw))
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        sharedSeals = try reader.seals()
        for _ in 0..<(try reader.count()) {
            let node = NodeID(try reader.number())
            ownSealsByNode[node] = try reader.seals()
        }
        closeNumber = try reader.number()
        closedNodes = try reader.list { reader throws(DecodingFailure) in NodeID(try reader.number()) }
    }
}

/// The first byte of an encoded seal command. Numbers are never reused.
private enum SealCommandTag: UInt8 {
    case setOwnSeals = 1
    case addShared = 2
    case removeShared = 3
    case close = 4
}

extension ByteWriter {
    mutating func write(_ command: SealCommand) {
        switch command {
        case .setOwnSeals(let node, let seals):
            write(SealCommandTag.setOwnSeals.rawValue)
            write(node.raw)
            write(seals: seals)
        case .addShared(let seal):
            write(SealCommandTag.addShared.rawValue)
            write(seal)
        case .removeShared(let name):
            write(SealCommandTag.removeShared.rawValue)
            write(name)
        case .close(let number):
            write(SealCommandTag.close.rawValue)
            write(number)
        }
    }

    fileprivate mutating func write(seals: [Seal]) { write(list: seals) { $0.write($1) } }
}

extension ByteReader {
    mutating func sealCommand() throws(DecodingFailure) -> SealCommand {
        guard let tag = SealCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .setOwnSeals: return .setOwnSeals(NodeID(try number()), try seals())
        case .addShared: return .addShared(try seal())
        case .removeShared: return .removeShared(name: try text())
        case .close: return .close(number: try number())
        }
    }

    fileprivate mutating func seals() throws(DecodingFailure) -> [Seal] {
        try list { reader throws(DecodingFailure) in try reader.seal() }
    }
}

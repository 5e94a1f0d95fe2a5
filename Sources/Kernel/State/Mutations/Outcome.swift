package import ByteCodec
package import Raft

/// The result of `apply`. It is deterministic, and is remembered for a while so that a retried proposal gets the same
/// result.
package enum Outcome: Equatable, Sendable {
    /// The command succeeded and has no result value.
    case done
    /// The ID of a node that is now a member of the cluster.
    case node(NodeID)
    /// A result whose type a capability defines.
    case answer(any StateAnswer)
    /// The command was refused, and nothing changed.
    case failed(StoreFailure)

    package static func == (a: Outcome, b: Outcome) -> Bool {
        switch (a, b) {
        case (.done, .done): true
        case (.node(let a), .node(let b)): a == b
        case (.answer(let a), .answer(let b)): a.isEqual(to: b)
        case (.failed(let a), .failed(let b)): a == b
        case (.done, _), (.node, _), (.answer, _), (.failed, _): false
        }
    }
}

/// The encoding of outcomes in the table of recent proposals: `format | tag | members`.
extension Outcome {
    private static let format: UInt8 = 1

    private enum Tag: UInt8, CaseIterable {
        case done = 4
        case failed = 5
        case node = 6
    }

    static let kernelTags = Tag.allCases.map { Int($0.rawValue) }

    /// Encodes the outcome for a CLI command that proposed the mutation through a running node.
    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        encode(to: &bytes)
        return bytes
    }

    func encode(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        switch self {
        case .done: bytes.write(Tag.done.rawValue)
        case .node(let id):
            bytes.write(Tag.node.rawValue)
            bytes.write(id.raw)
        case .answer(let answer): answer.write(to: &bytes)
        case .failed(let failure):
            bytes.write(Tag.failed.rawValue)
            failure.write(to: &bytes)
        }
    }

    /// - Throws: ``DecodingFailure`` for bytes that ``encode()`` cannot have produced. Never traps.
    package init(decoding bytes: RawSpan, schema: Schema) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            let tag = try reader.number(UInt8.self)
            switch Tag(rawValue: tag) {
            case .done: return .done
            case .node: return .node(NodeID(try reader.number()))
            case .failed: return .failed(try StoreFailure(from: &reader, schema: schema))
            case nil: return .answer(try schema.answerDecoders.read(Int(tag), from: &reader))
            }
        }
    }
}

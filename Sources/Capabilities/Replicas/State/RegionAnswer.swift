package import ByteCodec
package import State

/// The result of a ``RegionCommand``, to be returned to the other region.
package enum RegionAnswer: Equatable, Sendable {
    /// The region may deliver in this session. Everything that it delivered earlier under the same `history` ID is
    /// still here.
    case session(UInt64, history: UInt64)
    /// The result of each delivery in a batch.
    case deliveries([DeliveryResult])
}

extension Outcome {
    static func session(_ session: UInt64, history: UInt64) -> Outcome {
        .answer(RegionAnswer.session(session, history: history))
    }
    package static func deliveries(_ results: [DeliveryResult]) -> Outcome { .answer(RegionAnswer.deliveries(results)) }

    /// Nil for every other outcome.
    package var regionAnswer: RegionAnswer? {
        if case .answer(let answer) = self { answer as? RegionAnswer } else { nil }
    }
}

extension RegionAnswer: StateAnswer {
    private enum Tag: UInt8, CaseIterable {
        case session = 20
        case deliveries = 21
    }

    package static let tags = Tag.allCases.map { Int($0.rawValue) }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch Tag(rawValue: UInt8(tag)) {
        case .session: self = .session(try reader.number(), history: try reader.number())
        case .deliveries:
            self = .deliveries(
                try reader.list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                    try reader.deliveryResult()
                })
        case nil: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        switch self {
        case .session(let session, let history):
            bytes.write(Tag.session.rawValue)
            bytes.write(session)
            bytes.write(history)
        case .deliveries(let results):
            bytes.write(Tag.deliveries.rawValue)
            bytes.write(list: results) { $0.write($1) }
        }
    }
}

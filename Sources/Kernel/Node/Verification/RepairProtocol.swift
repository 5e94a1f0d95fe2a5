internal import FoundationEssentials
internal import NIOCore
internal import PeerLinks

/// The body of ``PeerRequestKind/repairImage``.
struct RepairImageRequest: Codable {
    /// The requester's log begins after this entry, so an older state is of no use.
    let indexMin: UInt64
    /// The last entry that the requester knows to be committed. A log that contradicts it has lost acknowledged writes.
    let committedIndex: UInt64
    let committedTerm: UInt64?
    /// Whether the operator chose the requested peer as the repair source. If so, the peer sends its state even if
    /// other nodes disagree with it.
    let isChosen: Bool
}

/// The response to a ``RepairImageRequest``.
enum RepairImageOffer: Codable {
    case image(byteCount: UInt64)
    /// This case and `failure` carry a clause that is printed after the node's name, such as "is too far behind".
    case refusal(String)
    case failure(String)
}

extension ByteBuffer {
    init(json value: some Encodable) {
        // Encoding cannot fail for numbers, strings and enums of them.
        self.init(bytes: (try? JSONEncoder().encode(value)) ?? Data())
    }

    func decoded<Value: Decodable>(as type: Value.Type) -> Value? {
        try? JSONDecoder().decode(type, from: Data(readableBytesView))
    }
}

extension PeerReply {
    static var none: PeerReply { PeerReply(status: noAnswer, body: ByteBuffer()) }

    init(json value: some Encodable) { self.init(status: 0, body: ByteBuffer(json: value)) }
}

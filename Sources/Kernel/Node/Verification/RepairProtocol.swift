internal import FoundationEssentials
internal import NIOCore
internal import PeerLinks

/// The body of ``PeerQuestion/repairImage``.
struct RepairImageRequest: Codable {
    /// The asking node's log begins behind this entry, so an older state is of no use.
    let indexMin: UInt64
    /// The last entry that the asking node knows to be committed. A log that contradicts it has lost confirmed writes.
    let committedIndex: UInt64
    let committedTerm: UInt64?
    /// The operator has chosen the asked node's state, although others differ from it.
    let isChosen: Bool
}

/// The answer to it.
enum RepairImageOffer: Codable {
    case image(byteCount: UInt64)
    /// Both with a clause that follows the node's name.
    case refusal(String)
    case failure(String)
}

extension ByteBuffer {
    init(json value: some Encodable) {
        // Numbers, texts and enums of them always encode.
        self.init(bytes: (try? JSONEncoder().encode(value)) ?? Data())
    }

    func decoded<Value: Decodable>(as type: Value.Type) -> Value? { try? JSONDecoder().decode(type, from: Data(readableBytesView)) }
}

extension PeerReply {
    static var none: PeerReply { PeerReply(status: noAnswer, body: ByteBuffer()) }

    init(json value: some Encodable) { self.init(status: 0, body: ByteBuffer(json: value)) }
}

internal import FoundationEssentials
internal import NIOCore
internal import PeerLinks

/// The body of a damaged node's request for a snapshot of a peer's state.
struct RepairSnapshotRequest: Codable {
    /// The requester's log begins after this entry, so an older state is of no use.
    let indexMin: UInt64
    /// The last entry that the requester knows to be committed. A log that contradicts it has lost acknowledged writes.
    let committedIndex: UInt64
    let committedTerm: UInt64?
    /// Whether the operator forced the repair from this peer. If so, the peer sends its state even if other nodes
    /// disagree with it. The name is part of the wire format.
    let isChosen: Bool
}

/// The response to a ``RepairSnapshotRequest``.
enum RepairSnapshotResponse: Codable {
    /// The snapshot is ready to be downloaded in chunks. The case name is part of the wire format.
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

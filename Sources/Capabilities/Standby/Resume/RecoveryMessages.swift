internal import ByteCodec
internal import Crypto
internal import LMDB
internal import Replicas
internal import State

/// A request of the ``ResumeChannel``.
enum RecoveryRequest: Equatable {
    struct Part: Equatable {
        var resource: ReplicatedResource
        /// How many of the item's values have arrived.
        var offset: UInt8 = 0
    }

    static let partCountMax = 128

    /// A request of an `AccountFetch`.
    case account([UInt8])
    /// The response is a ``RecoveryResponse``.
    case items([Part])

    func encode() -> SecretBytes {
        var bytes: [UInt8] = []
        switch self {
        case .account(let request):
            bytes.write(UInt8(1))
            bytes.write(field: request)
        case .items(let parts):
            bytes.write(UInt8(2))
            bytes.write(list: parts) {
                $0.write($1.resource.kind.rawValue)
                $0.write($1.resource)
                $0.write($1.offset)
            }
        }
        return SecretBytes(copying: bytes.span.bytes)
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            switch try reader.number(UInt8.self) {
            case 1: return .account(try reader.field())
            case 2:
                return .items(
                    try reader.list(max: Self.partCountMax) { reader throws(DecodingFailure) in
                        Part(resource: try reader.resource(of: try reader.enumCase()), offset: try reader.number())
                    })
            default: throw .unknownValue
            }
        }
    }
}

/// Answers as many of the requested parts as fit into one log entry, in order, and at least one.
struct RecoveryResponse: PlaintextMessage {
    enum Entry {
        case part(PlaintextRecoveredItem, nextOffset: UInt8?)
        case failed(DeliveryResult)
    }

    var entries: [Entry] = []

    init(to parts: [RecoveryRequest.Part], from region: String, in store: StateStore) throws {
        var keys = StandbyKeyResolver(store: store)
        var byteCount = 0
        try store.environment.read { txn in
            for part in parts {
                do {
                    let (item, nextOffset) = try store.recovery.exportReplica(
                        part.resource, of: region, from: Int(part.offset), keys: &keys, in: txn)
                    byteCount += item.byteCount
                    guard entries.isEmpty || byteCount <= StateLimits.deliveryBytesMax else { return }
                    entries.append(.part(item, nextOffset: nextOffset.map { UInt8(clamping: $0) }))
                } catch let result as DeliveryResult {
                    entries.append(.failed(result))
                }
            }
        }
    }

    func write(to writer: inout some ByteWriter) {
        writer.write(list: entries) { writer, entry in
            switch entry {
            case .failed(let result): writer.write(result)
            case .part(let item, let nextOffset):
                writer.write(DeliveryResult.done)
                item.write(to: &writer)
                writer.write(optional: nextOffset) { $0.write($1) }
            }
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        entries = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.list(max: RecoveryRequest.partCountMax) { reader throws(DecodingFailure) in
                let result = try reader.deliveryResult()
                guard result == .done else { return .failed(result) }
                return .part(
                    try PlaintextRecoveredItem(from: &reader),
                    nextOffset: try reader.flag() ? try reader.number(UInt8.self) : nil)
            }
        }
    }
}

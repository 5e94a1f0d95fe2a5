internal import ByteCodec
internal import Crypto
internal import Replicas
internal import Rotation
internal import Secrets
internal import State

/// A request of the ``FunctionChannel``.
enum FunctionRequest: Equatable, Sendable, PlaintextMessage {
    struct Entry: Equatable, Sendable {
        var key: FunctionKey
        var version: VersionID
    }

    /// One page of the sender's functions, in order. The standby deletes its other copies in the page's range.
    case list([Entry], after: FunctionKey?, isLast: Bool)
    /// A function's settings, with the upload that holds its code if the standby has asked for it.
    case put(FunctionExport, upload: CodeID?)
    case putCode(AccountID, upload: CodeID, part: UInt16, [UInt8])

    func write(to writer: inout some ByteWriter) {
        switch self {
        case .list(let entries, let start, let isLast):
            writer.write(UInt8(1))
            writer.write(list: entries) {
                $0.write($1.key)
                $0.write($1.version)
            }
            writer.write(optional: start) { $0.write($1) }
            writer.write(isLast)
        case .put(let export, let upload):
            writer.write(UInt8(2))
            writer.write(export)
            writer.write(optional: upload) { $0.write($1) }
        case .putCode(let account, let upload, let part, let bytes):
            writer.write(UInt8(3))
            writer.write(account)
            writer.write(upload)
            writer.write(part)
            writer.write(field: bytes)
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            switch try reader.number(UInt8.self) {
            case 1:
                let entries = try reader.list(max: StateLimits.deliveriesPerBatchMax) {
                    reader throws(DecodingFailure) in
                    Entry(key: try reader.read(), version: try reader.versionID())
                }
                return .list(entries, after: try reader.read(), isLast: try reader.flag())
            case 2: return .put(try reader.read(), upload: try reader.read())
            case 3:
                return .putCode(
                    try reader.account(), upload: try reader.read(), part: try reader.number(),
                    try reader.field(max: StateLimits.functionPayloadBytesMax))
            default: throw .unknownValue
            }
        }
    }
}

/// The response to a ``FunctionRequest``.
enum FunctionResponse: Equatable, Sendable {
    case done
    /// The standby cannot store the function now. It asks again when it next gets the list.
    case failed
    /// The listed functions that the standby needs.
    case needsFunctions([FunctionKey])
    /// The standby needs the function's code, as the parts of this upload.
    case needsCode(CodeID)

    func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        switch self {
        case .done: bytes.write(UInt8(1))
        case .failed: bytes.write(UInt8(2))
        case .needsFunctions(let keys):
            bytes.write(UInt8(3))
            bytes.write(list: keys) { $0.write($1) }
        case .needsCode(let upload):
            bytes.write(UInt8(4))
            bytes.write(upload)
        }
        return bytes
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            switch try reader.number(UInt8.self) {
            case 1: return .done
            case 2: return .failed
            case 3: return .needsFunctions(try reader.list(max: StateLimits.deliveriesPerBatchMax))
            case 4: return .needsCode(try reader.read())
            default: throw .unknownValue
            }
        }
    }
}

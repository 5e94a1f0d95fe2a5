internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import FoundationEssentials
internal import NIOCore

/// A request between nodes about the audit chains that they hold. It is sent as JSON, so members may only be added.
enum CopyRequest: Codable, Sendable {
    /// Returns the receiver's ``StoredChain``s: its own trail and the copies that it stores.
    case holdings
    /// Returns a ``CopyBatch`` with the records after a position, followed by its raw bytes. `holder` is the requesting
    /// node.
    case batch(ChainID, after: CopyPosition, holder: UInt64)
    /// Returns a ``ChainHeadAnswer`` with the chain's head as of the given record.
    case head(ChainID, at: UInt64)
    /// Runs the ``TrailRequest`` on the chain's records up to and including `through`.
    case read(ChainID, through: UInt64, TrailRequest)
    /// Tells the receiver to copy now, because node `leaving` is about to stop or be removed. Returns true when the
    /// attempt ends, even if it failed.
    case catchUp(leaving: UInt64)
    /// Returns the receiver's ``ForwardedPositions``.
    case forwardedPositions
    /// Sends the question over the receiver's link to the region, and returns its ``TrailQuestion/Answer``. A node
    /// without that link answers with an error.
    case askRegion(String, TrailQuestion)
    /// Like `askRegion`, for a question about a revocation. It and its answer are JSON that is only passed on.
    case askAboutRevocation(String, Data)

    var timeoutSeconds: Int64 {
        switch self {
        case .holdings, .forwardedPositions: 3
        case .batch: 5
        case .head, .read, .catchUp, .askRegion, .askAboutRevocation: 20
        }
    }
}

struct ChainHeadAnswer: Codable, Sendable {
    let head: ChainHead?
}

/// Encodes and decodes the answer to a ``CopyRequest``: `length (4) | TrailAnswer as JSON | bytes`.
enum CopyAnswer {
    static func encode<Value: Codable>(_ answer: TrailAnswer<Value>, bytes: [UInt8] = []) -> ByteBuffer {
        let json = (try? JSONEncoder().encode(answer)) ?? Data()
        var buffer = ByteBufferAllocator().buffer(capacity: 4 + json.count + bytes.count)
        buffer.writeInteger(UInt32(json.count))
        buffer.writeBytes(json)
        buffer.writeBytes(bytes)
        return buffer
    }

    static func decode<Value: Codable>(_ buffer: ByteBuffer) throws -> (value: Value, bytes: [UInt8]) {
        var buffer = buffer
        guard let count = buffer.readInteger(as: UInt32.self), let json = buffer.readBytes(length: Int(count)) else {
            throw NodeUnreachable()
        }
        return (try TrailAnswer.value(in: Data(json)), buffer.readBytes(length: buffer.readableBytes) ?? [])
    }
}

/// Thrown when a node is unreachable or still starting.
struct NodeUnreachable: Error, CustomStringConvertible {
    var description: String { "it does not answer" }
}

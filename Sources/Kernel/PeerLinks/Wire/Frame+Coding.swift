public import ByteCodec
package import NIOCore
import Raft

extension ByteBuffer: ByteWriter {
    package mutating func write(raw bytes: RawSpan) { writeBytes(bytes) }
}

extension Frame {
    package var kind: FrameKind {
        switch self {
        case .hello: .hello
        case .helloReply: .helloReply
        case .refusal: .refusal
        case .close: .close
        case .ping: .ping
        case .pong: .pong
        case .request: .request
        case .reply: .reply
        case .raft(_, let payload): payload.kind
        }
    }

    /// An upper bound on the number of bytes that ``encode(into:version:)`` writes.
    package var byteCountMax: Int {
        switch self {
        case .raft(_, let payload): Self.fixedBytesMax + payload.byteCountMax
        case .request(_, _, let body): Self.fixedBytesMax + body.readableBytes
        case .reply(_, let reply): Self.fixedBytesMax + reply.body.readableBytes
        case .hello, .helloReply, .refusal: WireFormat.helloBytesMax
        case .close, .ping, .pong: Self.fixedBytesMax
        }
    }

    /// Room for length, kind, and the fields around a body or a message.
    private static let fixedBytesMax = 32

    /// Appends the whole frame, starting with its length.
    ///
    /// - Parameter version: The negotiated protocol version.
    package func encode(into buffer: inout ByteBuffer, version: UInt16) {
        let start = buffer.writerIndex
        buffer.writeInteger(UInt32(0))
        buffer.writeInteger(kind.rawValue)
        encodeBody(into: &buffer, version: version)
        buffer.setInteger(UInt32(buffer.writerIndex - start - WireFormat.lengthBytes), at: start)
    }

    private func encodeBody(into buffer: inout ByteBuffer, version: UInt16) {
        switch self {
        case .hello(let hello): buffer.write(hello)
        case .helloReply(let version, let hello):
            buffer.write(version)
            buffer.write(hello)
        case .refusal(let end, let note):
            buffer.write(end.rawValue)
            buffer.write(note: note)
        case .close(let end): buffer.write(end.rawValue)
        case .ping(let number), .pong(let number): buffer.write(number)
        case .request(let id, let kind, let body):
            buffer.write(id)
            buffer.write(kind)
            buffer.write(field: body.readableBytesSpan, length: .uint32)
        case .reply(let id, let reply):
            buffer.write(id)
            buffer.write(reply.status)
            buffer.write(field: reply.body.readableBytesSpan, length: .uint32)
        case .raft(let term, let payload):
            buffer.write(term)
            payload.encode(into: &buffer, version: version)
        }
    }

    /// Decodes the part of a frame that follows its length: the kind and the body.
    ///
    /// - Parameter version: The negotiated protocol version.
    /// - Throws: ``WireError``. Never traps on any input, and allocates at most a small multiple of the input's size.
    package init(decoding bytes: ByteBuffer, version: UInt16) throws(WireError) {
        guard let rawKind = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) else { throw .emptyFrame }
        guard let kind = FrameKind(rawValue: rawKind) else { throw .unknownKind(rawKind) }
        do throws(DecodingFailure) {
            self = try ByteReader.decode(bytes.readableBytesSpan) { reader throws(DecodingFailure) in
                try reader.expect(rawKind)
                return try reader.frame(kind, in: bytes, version: version)
            }
        } catch { throw .malformed(kind, error) }
    }
}

extension ByteBuffer {
    fileprivate mutating func write(_ hello: Hello) {
        precondition(
            max(hello.cluster.utf8.count, hello.buildVersion.utf8.count) <= WireFormat.textBytesMax,
            "texts are checked where they are configured")
        write(WireFormat.magic)
        write(hello.versions.lowerBound)
        write(hello.versions.upperBound)
        write(hello.cluster, length: .uint16)
        write(hello.node)
        write(hello.role.rawValue)
        write(hello.buildVersion, length: .uint16)
        write(note: hello.note)
    }

    fileprivate mutating func write(note: [UInt8]) {
        precondition(note.count <= WireFormat.noteBytesMax, "a node's note has a fixed, small size")
        guard !note.isEmpty else { return }
        write(WireFormat.noteMagic)
        write(field: note.span.bytes, length: .uint16)
    }
}

extension ByteReader {
    /// - Parameter bytes: The buffer that this reader reads, starting at the frame's kind.
    fileprivate mutating func frame(_ kind: FrameKind, in bytes: ByteBuffer, version: UInt16) throws(DecodingFailure)
        -> Frame
    {
        switch kind {
        // Later protocol versions may append fields to these three frames.
        case .hello:
            defer { skipRest() }
            return .hello(try hello())
        case .helloReply:
            defer { skipRest() }
            return .helloReply(version: try number(), try hello())
        case .refusal:
            defer { skipRest() }
            return .refusal(LinkEnd(rawValue: try number()), note: note())
        case .close: return .close(LinkEnd(rawValue: try number()))
        case .ping: return .ping(try number())
        case .pong: return .pong(try number())
        case .request: return .request(id: try number(), kind: try number(), body: try slice(of: bytes))
        case .reply: return .reply(id: try number(), PeerReply(status: try number(), body: try slice(of: bytes)))
        case .preVote, .preVoteReply, .vote, .voteReply, .append, .appendReply, .heartbeat, .heartbeatReply, .commit,
            .readIndex,
            .readIndexReply, .forward, .forwardReply, .timeoutNow, .snapshotOffer, .snapshotRequest, .snapshotChunk,
            .snapshotRefusal, .retire:
            return .raft(try term(), try payload(kind, version: version))
        }
    }

    /// Reads a field without copying it. `bytes` must be the buffer that this reader reads.
    private mutating func slice(of bytes: ByteBuffer) throws(DecodingFailure) -> ByteBuffer {
        let range = try skipField(length: .uint32)
        guard let slice = bytes.getSlice(at: bytes.readerIndex + range.lowerBound, length: range.count) else {
            throw .truncated
        }
        return slice
    }

    private mutating func hello() throws(DecodingFailure) -> Hello {
        try expect(WireFormat.magic)
        let lowest: UInt16 = try number()
        let highest: UInt16 = try number()
        guard lowest <= highest else { throw .unknownValue }
        let cluster = try text(length: .uint16, max: WireFormat.textBytesMax)
        let node = try node()
        guard let role = LinkRole(rawValue: try number()) else { throw .unknownValue }
        var hello = Hello(
            versions: lowest...highest, cluster: cluster, node: node, role: role,
            buildVersion: try text(length: .uint16, max: WireFormat.textBytesMax))
        hello.note = note()
        return hello
    }

    /// Empty if anything else follows the frame's known fields.
    private mutating func note() -> [UInt8] {
        guard (try? expect(WireFormat.noteMagic)) != nil else { return [] }
        return (try? field(length: .uint16, max: WireFormat.noteBytesMax)) ?? []
    }
}

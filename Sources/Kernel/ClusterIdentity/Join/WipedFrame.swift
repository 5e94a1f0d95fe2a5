package import ByteCodec
package import NIOCore
internal import TLS

/// A request or response that may contain keys or secret values: `length (4, big-endian) | kind (1) | body`. The length
/// covers kind and body.
///
/// The body has its own storage, which its last user must wipe.
package struct WipedFrame<Kind: RawRepresentable<UInt8> & Sendable>: Sendable {
    static var headerByteCount: Int { 5 }

    package var kind: Kind
    package var body: ByteBuffer

    package init(kind: Kind, body: ByteBuffer) {
        self.kind = kind
        self.body = body
    }

    /// Copies the header and body into a new buffer, which the TLS layer wipes later. Wipes `body`.
    package func encode() -> ByteBuffer {
        var frame = ByteBufferAllocator().buffer(capacity: Self.headerByteCount + body.readableBytes)
        frame.writeInteger(UInt32(body.readableBytes + 1))
        frame.writeInteger(kind.rawValue)
        frame.writeImmutableBuffer(body)
        body.wipe()
        return frame
    }
}

/// Assembles consecutive frames from incoming bytes. It copies them into storage that is never reallocated, and wipes
/// the source.
package struct WipedFrameAssembler<Kind: RawRepresentable<UInt8> & Sendable>: ~Copyable {
    private let byteCountMax: Int
    private var header: [UInt8] = []
    private var body: ByteBuffer?
    private var remainingByteCount = 0

    /// - Parameter byteCountMax: The maximum frame size in bytes, excluding the length prefix.
    package init(byteCountMax: Int) { self.byteCountMax = byteCountMax }

    deinit { body?.wipe() }

    /// Consumes `chunk` and wipes it, even when throwing.
    ///
    /// - Returns: The frame, once it is complete. The caller then owns its body.
    /// - Throws: For an invalid length or kind, and for bytes after the end of a frame, since a peer must wait for the
    ///   response before it sends more.
    package mutating func append(_ chunk: ByteBuffer) throws(DecodingFailure) -> WipedFrame<Kind>? {
        defer { chunk.wipe() }
        var remaining = chunk.readableBytesView
        let headerChunkLength = min(WipedFrame<Kind>.headerByteCount - header.count, remaining.count)
        header += remaining.prefix(headerChunkLength)
        remaining = remaining.dropFirst(headerChunkLength)
        guard header.count == WipedFrame<Kind>.headerByteCount else { return nil }
        if body == nil {
            let count = header.prefix(4).reduce(0) { $0 << 8 | Int($1) }
            guard (1...byteCountMax).contains(count) else { throw .limitExceeded }
            remainingByteCount = count - 1
            body = ByteBufferAllocator().buffer(capacity: remainingByteCount)
        }
        guard let kind = Kind(rawValue: header[4]) else { throw .unknownValue }
        guard remaining.count <= remainingByteCount else { throw .trailingBytes }
        remainingByteCount -= remaining.count
        body?.writeBytes(remaining)
        guard remainingByteCount == 0, let completeBody = body else { return nil }
        header = []
        body = nil
        return WipedFrame(kind: kind, body: completeBody)
    }
}

internal import ByteCodec
internal import NIOCore
internal import TLS

/// A message of the join protocol.
typealias JoinFrame = WipedFrame<JoinFrameKind>

enum JoinFrameKind: UInt8 {
    case request = 1
    case grant = 2
    case refusal = 3
    case challenge = 4
    case proof = 5
    /// A request that carries a pod's service account token instead of a secret.
    case podRequest = 6
}

extension JoinFrame {
    /// Encodes a frame for sending, and wipes `body`.
    static func make(_ kind: JoinFrameKind, body: ByteBuffer) -> ByteBuffer {
        JoinFrame(kind: kind, body: body).encode()
    }
}

/// Assembles a single frame, and wipes its body on deinit. The join handlers only borrow that body.
struct JoinFrameAssembler: ~Copyable {
    private var assembler: WipedFrameAssembler<JoinFrameKind>
    private var frame: JoinFrame?

    /// - Parameter byteCountMax: The maximum frame size in bytes, excluding the length prefix.
    init(byteCountMax: Int) { assembler = WipedFrameAssembler(byteCountMax: byteCountMax) }

    deinit { frame?.body.wipe() }

    /// Like ``WipedFrameAssembler/append(_:)``, but rejects any data after the first frame.
    mutating func append(_ part: ByteBuffer) throws(DecodingFailure) -> JoinFrame? {
        guard frame == nil else {
            part.wipe()
            throw .trailingBytes
        }
        frame = try assembler.append(part)
        return frame
    }
}

internal import ByteCodec
internal import Crypto
internal import NIOCore
internal import Replicas
internal import State

/// The request with which a cluster asks to be paired.
struct PairingRequest: Equatable {
    private static let nonceByteCount = 32

    /// The name of the region that the caller wants to pair with.
    var region: String
    var callerRegion: Region
    /// Makes every request unique.
    private var nonce = (0..<nonceByteCount).map { _ in UInt8.random(in: .min ... .max) }

    init(to region: String, from callerRegion: Region) {
        self.region = region
        self.callerRegion = callerRegion
    }

    func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(region)
        bytes.write(regionInfo: callerRegion)
        bytes.write(raw: nonce)
        return bytes
    }

    init(decoding bytes: [UInt8]) throws(DecodingFailure) {
        (region, callerRegion, nonce) = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            (try reader.regionInfoText(), try reader.regionInfo(), try reader.bytes(Self.nonceByteCount))
        }
    }
}

/// A pairing request or response with its proof: `token ID (32; requests only) | proof (32) | payload`.
struct PairingMessage {
    var tokenID: Digest?
    var proof: Digest
    var payload: [UInt8]

    func encode() -> ByteBuffer { ByteBuffer(bytes: (tokenID?.bytes ?? []) + proof.bytes + payload) }

    init(tokenID: Digest? = nil, proof: Digest, payload: [UInt8]) {
        self.tokenID = tokenID
        self.proof = proof
        self.payload = payload
    }

    init(decoding body: ByteBuffer, isRequest: Bool) throws(DecodingFailure) {
        (tokenID, proof, payload) = try ByteReader.decode(body.readableBytesSpan) { reader throws(DecodingFailure) in
            (isRequest ? try reader.digest() : nil, try reader.digest(), try reader.rest())
        }
    }
}

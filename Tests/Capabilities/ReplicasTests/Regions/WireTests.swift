import ByteCodec
import NIOCore
import Testing

import struct Raft.NodeID

@testable import RegionLinks
@testable import ClusterIdentity
@testable import Crypto

@testable import Encodings

@testable import Replicas

@testable import State

@Suite("The wire format between regions")
struct WireTests {
    private static func frames(_ parts: [[UInt8]], byteCountMax: Int = 100) throws -> [RegionFrame] {
        var assembler = RegionFrameAssembler(byteCountMax: byteCountMax)
        var frames: [RegionFrame] = []
        for part in parts { if let frame = try assembler.append(ByteBuffer(bytes: part)) { frames.append(frame) } }
        return frames
    }

    @Test("a frame is reassembled from any fragments")
    func parts() throws {
        let bytes = Array(RegionFrame(kind: .greet, body: ByteBuffer(bytes: [7, 8, 9])).encode().readableBytesView)
        #expect(bytes == [0, 0, 0, 4, 3, 7, 8, 9])
        for parts in [[bytes], bytes.map { [$0] }, [Array(bytes[..<5]), Array(bytes[5...])]] {
            let frames = try Self.frames(parts + [bytes])
            #expect(
                frames.map(\.kind) == [.greet, .greet]
                    && frames.map(\.body) == Array(repeating: ByteBuffer(bytes: [7, 8, 9]), count: 2))
        }
        #expect(try Self.frames([Array(bytes.dropLast())]).isEmpty, "it is cut")
    }

    @Test("oversized, unknown and empty frames, and trailing bytes, are refused")
    func malformed() {
        #expect(throws: DecodingFailure.limitExceeded) { try Self.frames([[0, 0, 0, 101, 3]]) }
        #expect(throws: DecodingFailure.limitExceeded) { try Self.frames([[0, 0, 0, 0, 3]]) }
        #expect(throws: DecodingFailure.unknownValue) { try Self.frames([[0, 0, 0, 1, 99]]) }
        #expect(throws: DecodingFailure.trailingBytes) { try Self.frames([[0, 0, 0, 2, 3, 1, 1]]) }
    }

    @Test("greetings, sessions and deliveries round-trip")
    func messages() throws {
        let members = RegionMembership(
            activeNodeIDs: [1, 3].map(NodeID.init), lastRemovalAt: Timestamp(millisecondsSince1970: 5))
        let request = GreetingRequest(members: members, level: .oldestServed, introduction: .sample)
        #expect(try GreetingRequest.decode(request.body) == request)
        let endpoints = [try #require(NodeAddress("node.example:8444")), try #require(NodeAddress("[::1]:1"))]
        let greeting = GreetingResponse(
            dialsCaller: true, endpoints: endpoints, members: members, level: .newest, introduction: .sample)
        #expect(try GreetingResponse.decode(greeting.body) == greeting)
        var later = greeting.body
        later.writeInteger(UInt64(5))
        #expect(try GreetingResponse.decode(later) == greeting, "a later release may say more")
        let start = SessionStart(number: 5, historyID: 6)
        #expect(try SessionStart(decoding: start.body) == start)
        let delivery = try Delivery(
            decoding: Delivery(session: 7, batch: SecretBytes(copying: "batch".utf8.span.bytes)).body)
        #expect(delivery.session == 7 && delivery.batch.withUnsafeBytes { $0.elementsEqual("batch".utf8) })
        #expect(throws: DecodingFailure.truncated) { try Delivery(decoding: ByteBuffer(bytes: [1, 2, 3])) }
        let results: [DeliveryResult] = [.done, .incomplete]
        #expect(try [DeliveryResult](decoding: results.body) == results)
        #expect(throws: DecodingFailure.unknownValue) { try [DeliveryResult](decoding: ByteBuffer(bytes: [99])) }
    }

    @Test(
        "a greeting is not read beyond a level that is too low or missing",
        arguments: [[], [0, 5], [0, 11, 7]] as [[UInt8]])
    func lowLevel(end: [UInt8]) throws {
        let bytes = RegionMembership().encoded + end
        #expect(try GreetingRequest.decode(ByteBuffer(bytes: bytes)) == nil)
        #expect(try GreetingResponse.decode(ByteBuffer(bytes: [1, 0] + bytes)) == nil)
    }

    @Test("a proof is bound to one token, one listener and one request")
    func proofs() {
        let token = SHA256.hash("a".utf8.span.bytes)
        let other = SHA256.hash("b".utf8.span.bytes)
        let proof = PairingProof(tokenKey: token).requestProof(of: [1], to: other)
        #expect(proof == PairingProof(tokenKey: token).requestProof(of: [1], to: other))
        #expect(proof != PairingProof(tokenKey: other).requestProof(of: [1], to: other))
        #expect(proof != PairingProof(tokenKey: token).requestProof(of: [1], to: token))
        #expect(proof != PairingProof(tokenKey: token).requestProof(of: [2], to: other))
        #expect(proof != PairingProof(tokenKey: token).responseProof(of: [1], forRequestProof: other))
    }
}

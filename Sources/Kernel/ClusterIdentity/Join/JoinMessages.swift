internal import ByteCodec
package import Crypto
package import Encodings
internal import NIOCore
package import Raft
package import State

/// The protocol by which a node joins, over TLS 1.3: the new node sends a ``JoinChallenge``, and, when the member has proved that it is one, a
/// request, which gets one answer. A pod sends its request at once.
package enum JoinProtocol {
    /// The application protocol (ALPN).
    package static let name = "conclave-join/1"
    /// Longest request, in bytes.
    static let requestBytesMax = 8_192
    /// Longest token of a pod, in bytes. Kubernetes' own have about 1,200.
    package static let podTokenBytesMax = 4_096
    /// Longest answer, in bytes: the keyring of a large cluster, and its nodes.
    static let answerBytesMax = 8 << 20
    /// Nodes in an answer, removed ones included.
    static let nodesMax = 4_096
    /// How far the clocks of the new node and of the member may be apart, in milliseconds: what requests of clients and certificates allow.
    static let clockDifferenceMax: Int64 = 300_000
}

/// What a new node asks with.
package struct JoinRequest: Sendable {
    /// The secret of a ``JoinToken``, or a pod's service-account token.
    package var secret: SecretBytes
    package var isOfPod = false
    /// `CertificateRequest` for the node's key, in DER.
    package var certificateRequest: [UInt8]
    package var name: String?
    package var peerAddress: NodeAddress
    package var apiAddress: NodeAddress
    package var version: String
    /// The new node's clock.
    package var sentAt: Timestamp
}

extension JoinRequest {
    /// Whether the member finds this node where it says that it is. An address of the loopback is each machine's own: of use only if both are on one.
    ///
    /// - Parameters:
    ///   - source: The address that the request came from.
    ///   - member: The address that it came to.
    func isFindable(from source: String, by member: String?) -> Bool {
        !Self.isLoopback(peerAddress.host) || Self.isLoopback(source) || source == member
    }

    private static func isLoopback(_ host: String) -> Bool {
        let address = host.hasPrefix("::ffff:") ? host.dropFirst("::ffff:".count) : host[...]
        return address.hasPrefix("127.") || address == "::1" || address == "localhost"
    }

    /// What it is sent as.
    func frame() -> ByteBuffer { JoinFrame.make(isOfPod ? .podRequest : .request, body: encode()) }

    /// The body of a frame; the caller wipes it.
    func encode() -> ByteBuffer {
        var buffer = ByteBufferAllocator().buffer(capacity: JoinProtocol.requestBytesMax)
        buffer.write(secret)
        buffer.write(field: certificateRequest, length: .uint32)
        for text in [name ?? "", peerAddress.description, apiAddress.description, version] { buffer.write(text, length: .uint32) }
        buffer.write(sentAt.millisecondsSince1970)
        return buffer
    }

    init(decoding body: ByteBuffer, isOfPod: Bool = false) throws(DecodingFailure) {
        self = try ByteReader.decode(body.readableBytesSpan) { reader throws(DecodingFailure) in
            let secret = try reader.secret(max: isOfPod ? JoinProtocol.podTokenBytesMax : JoinToken.secretByteCount)
            guard isOfPod || secret.count == JoinToken.secretByteCount else { throw .unknownValue }
            let certificateRequest = try reader.field(length: .uint32, max: CertificateRequest.byteCountMax)
            let name = try reader.text(length: .uint32, max: StateLimits.nodeNameBytesMax)
            return JoinRequest(
                secret: secret, isOfPod: isOfPod, certificateRequest: certificateRequest, name: name.isEmpty ? nil : name, peerAddress: try reader.address(),
                apiAddress: try reader.address(), version: try reader.text(length: .uint32, max: StateLimits.nodeVersionBytesMax),
                sentAt: Timestamp(millisecondsSince1970: try reader.number()))
        }
    }
}

/// What a node that was let in is given: everything that it needs to be one.
package struct JoinGrant: Sendable {
    package var clusterID: String
    package var region: String
    package var node: NodeID
    package var authorityPEM: String
    /// The node certificate for the key of the request.
    package var certificatePEM: String
    /// For ``Keyring/importFromJoin(_:seal:path:)``: the root key is in it, in the clear.
    package var keyring: SecretBytes
    /// Every node that there ever was, this one included.
    package var nodes: [NodeRecord]
    /// Generation of the registry that ``nodes`` are from.
    package var generation: UInt64
}

extension JoinGrant {
    private static let textBytesMax = 16_384

    /// The body of a frame; the caller wipes it.
    func encode() -> ByteBuffer {
        let nodes = nodes.map { $0.encode() }
        let texts = [clusterID, region, authorityPEM, certificatePEM]
        let prefixes = MemoryLayout<UInt32>.size * (texts.count + nodes.count + 2) + 2 * MemoryLayout<UInt64>.size
        let count = texts.reduce(keyring.count + prefixes) { $0 + $1.utf8.count } + nodes.reduce(0) { $0 + $1.count }
        var buffer = ByteBufferAllocator().buffer(capacity: count)
        for text in texts { buffer.write(text, length: .uint32) }
        buffer.write(node.raw)
        buffer.write(generation)
        buffer.write(keyring)
        buffer.write(list: nodes, length: .uint32) { $0.write(field: $1, length: .uint32) }
        return buffer
    }

    init(decoding body: ByteBuffer) throws(DecodingFailure) {
        self = try ByteReader.decode(body.readableBytesSpan) { reader throws(DecodingFailure) in
            func text() throws(DecodingFailure) -> String { try reader.text(length: .uint32, max: Self.textBytesMax) }
            let (clusterID, region, authorityPEM, certificatePEM) = (try text(), try text(), try text(), try text())
            let (node, generation) = (NodeID(try reader.number()), try reader.number(UInt64.self))
            return JoinGrant(
                clusterID: clusterID, region: region, node: node, authorityPEM: authorityPEM, certificatePEM: certificatePEM,
                keyring: try reader.secret(max: JoinProtocol.answerBytesMax),
                nodes: try reader.list(length: .uint32, max: JoinProtocol.nodesMax) { reader throws(DecodingFailure) in
                    try NodeRecord(decoding: try reader.take(try reader.count(.uint32, max: Self.textBytesMax)).bytes)
                }, generation: generation)
        }
    }
}

extension ByteBuffer {
    /// The buffer must have room for the secret: one that grows leaves a copy behind.
    fileprivate mutating func write(_ secret: SecretBytes) {
        precondition(writableBytes >= secret.count + MemoryLayout<UInt32>.size, "a buffer with a secret must not grow")
        write(field: secret.bytes, length: .uint32)
    }
}

extension ByteReader {
    fileprivate mutating func secret(max: Int) throws(DecodingFailure) -> SecretBytes { SecretBytes(copying: try take(try count(.uint32, max: max))) }

    fileprivate mutating func address() throws(DecodingFailure) -> NodeAddress {
        guard let address = NodeAddress(try text(length: .uint32, max: NodeAddress.hostBytesMax + 8)) else { throw .malformedText }
        return address
    }
}

/// Why a member does not let a node in. The raw value is what goes over the wire.
package enum JoinRefusal: UInt8, Error, Hashable, Sendable, CustomStringConvertible {
    case malformed = 1
    /// Never made, used up by another node, or forgotten: the three are not told apart.
    case tokenUnknown = 2
    case tokenExpired = 3
    case clocksDiffer = 4
    /// The key is that of another node, or of one that was removed.
    case keyRefused = 5
    case tooManyAttempts = 6
    /// No leader, no space, or the member is stopping. The node may have been let in all the same: ask again with the same key.
    case unavailable = 7
    /// Members would look for the node on their own machine.
    case addressOfNoUse = 8
    /// Of another issuer, audience or service account, expired, forged; or pods may not join at all. A stranger is not told which.
    case podRefused = 9
    /// The node's address does not begin with the name of the pod that the token is for.
    case podNameWrong = 10
    /// A node of the pod's name still answers.
    case podNameTaken = 11
    /// The pod is a node of the cluster already, with another key.
    case podJoinedBefore = 12

    package var description: String {
        switch self {
        case .malformed: "the member does not understand the request, or its cluster needs a newer release; run the same version of conclave on all nodes"
        case .tokenUnknown: "the token is unknown or used up; make a new one with: conclave cluster token create"
        case .tokenExpired: "the token has expired; make a new one with: conclave cluster token create"
        case .clocksDiffer: "this node's clock and the member's differ by more than five minutes; set the clock and try again"
        case .keyRefused: "the key of this node was used by another or a removed node; start with an empty data directory"
        case .tooManyAttempts: "too many attempts with wrong tokens came from this address; wait a minute and try again"
        case .unavailable: "the cluster cannot let a node in now; see that a majority of its nodes runs, and try again with the same token"
        case .podRefused:
            "the cluster does not take this pod's token; 'conclave cluster pods' shows whose it takes, and the log of the member that answered says what is wrong"
        case .podNameWrong: "the token is another pod's than this node's address says; let peer-advertise begin with the name of the pod"
        case .podNameTaken: "a node with the name of this pod still answers, so this one cannot take its place"
        case .podJoinedBefore: "this pod has joined before, and its data is gone since; delete the pod, so that Kubernetes makes a new one"
        case .addressOfNoUse:
            "this node says that it listens on its loopback, where other machines do not find it; give serve a --peer-listen or --peer-advertise that they reach"
        }
    }
}

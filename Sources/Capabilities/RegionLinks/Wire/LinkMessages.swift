package import ByteCodec
internal import Crypto
package import Encodings
package import NIOCore
internal import PeerLinks
internal import Replicas
package import State

// The messages between paired clusters, encoded as frame bodies.

/// The response to a greeting. It also shows that the region is alive.
package struct GreetingResponse: Equatable, Sendable {
    /// What the responding node knows about a sender from the caller's region. Raw values are sent.
    enum SenderStatus: UInt8, Sendable {
        case noSession = 0
        case mayBeLinked = 1
        case notLinkedToThisNode = 2
    }

    /// Whether the responding region dials the caller's region. If not, the caller fetches the pending changes.
    var dialsCaller: Bool
    /// The addresses of the responder's nodes; empty if it does not report them, or has paused the caller.
    package var endpoints: [NodeAddress]
    /// The responder's membership. ``GreetingRequest`` carries this and the following fields for the caller's region.
    var members: RegionMembership
    package var level: FeatureLevel
    var caUpdate: CAUpdate?
    var introduction: ClusterIntroduction
    /// Tells a ``SessionClaim`` whether it must wait.
    var senderStatus = SenderStatus.mayBeLinked
}

extension GreetingResponse {
    var body: ByteBuffer {
        var body = ByteBuffer()
        body.write(dialsCaller)
        body.write(endpoints: endpoints)
        body.write(raw: members.encoded)
        body.write(level.rawValue)
        body.write(caUpdate: caUpdate)
        body.write(introduction: introduction)
        body.write(senderStatus.rawValue)
        return body
    }

    /// Ignores trailing bytes, since a later release may add fields.
    ///
    /// - Returns: Nil if the sender is below `FeatureLevel.oldestServed`.
    static func decode(_ body: ByteBuffer) throws(DecodingFailure) -> GreetingResponse? {
        try ByteReader.decode(body.readableBytesSpan) { reader throws(DecodingFailure) -> GreetingResponse? in
            defer { reader.skipRest() }
            let dialsCaller = try reader.flag()
            let endpoints = try reader.endpoints()
            let members = try RegionMembership(from: &reader)
            guard let level = reader.servedLevel() else { return nil }
            return GreetingResponse(
                dialsCaller: dialsCaller, endpoints: endpoints, members: members, level: level,
                caUpdate: try reader.caUpdate(), introduction: try reader.introduction(),
                senderStatus: try reader.enumCase())
        }
    }
}

/// The greeting that a caller sends after connecting, and periodically afterwards.
struct GreetingRequest: Equatable {
    var members: RegionMembership
    /// The feature level of the caller's cluster. The caller is sent nothing that requires a higher level.
    var level: FeatureLevel
    var caUpdate: CAUpdate?
    var introduction: ClusterIntroduction
}

extension GreetingRequest {
    var body: ByteBuffer {
        var body = ByteBuffer()
        body.write(raw: members.encoded)
        body.write(level.rawValue)
        body.write(caUpdate: caUpdate)
        body.write(introduction: introduction)
        return body
    }

    /// - Returns: Nil if the sender is below `FeatureLevel.oldestServed`.
    static func decode(_ body: ByteBuffer) throws(DecodingFailure) -> GreetingRequest? {
        try ByteReader.decode(body.readableBytesSpan) { reader throws(DecodingFailure) -> GreetingRequest? in
            defer { reader.skipRest() }
            let members = try RegionMembership(from: &reader)
            guard let level = reader.servedLevel() else { return nil }
            return GreetingRequest(
                members: members, level: level, caUpdate: try reader.caUpdate(),
                introduction: try reader.introduction())
        }
    }
}

extension ByteReader {
    /// Returns nil for a level that is missing or too low, since the rest of such a greeting has another layout.
    fileprivate mutating func servedLevel() -> FeatureLevel? {
        let level = FeatureLevel(rawValue: (try? number(UInt16.self)) ?? 0)
        return level >= .oldestServed ? level : nil
    }
}

/// Identifies a delivery session. Issued by the receiving region.
struct SessionStart: Equatable {
    var number: UInt64
    /// The receiver's history ID. It changes after a restore, which tells the sender that earlier deliveries may be
    /// lost.
    var historyID: UInt64

    init(number: UInt64, historyID: UInt64) {
        self.number = number
        self.historyID = historyID
    }

    var body: ByteBuffer {
        var body = ByteBuffer(integer: number)
        body.writeInteger(historyID)
        return body
    }

    init(decoding body: ByteBuffer) throws(DecodingFailure) {
        (number, historyID) = try ByteReader.decode(body.readableBytesSpan) { reader throws(DecodingFailure) in
            (try reader.number(), try reader.number())
        }
    }
}

/// A batch with plaintext secrets, and the session that it belongs to.
package struct Delivery {
    /// Numbers are never reused.
    package enum Kind: UInt8 {
        /// Copies of secrets. The response has one `DeliveryResult` per copy.
        case secrets = 1
        /// An ``AccountsRequest``.
        case accounts = 2
        /// Digests of copies. The response has one `DeliveryResult` per digest.
        case digests = 3
        /// Asks which existing secrets have the names of forced replicas.
        case nameConflicts = 4
        /// See ``StandbyRulesChannel``. This and all later kinds but `checkpoint` belong to a ``DeliveryChannel``.
        case standbyRules = 5
        /// See ``ParameterChannel``.
        case parameters = 6
        case takeoverCheck = 7
        case functions = 8
        /// See ``ReadinessChannel``.
        case readiness = 10
        /// See ``StandbyKeysChannel``.
        case standbyKeys = 11
        /// See ``SwitchOverChannel``.
        case switchOver = 9
        /// See ``ComparisonChannel``.
        case comparison = 52
        /// See ``ResumeChannel``.
        case resume = 54
        /// See ``RollbackGuard``.
        case checkpoint = 62
        /// See ``TrailChannel``.
        case trail = 63
        /// See ``FailoverClientsChannel``.
        case failoverClients = 64
        /// See ``RevocationChannel``.
        case revocation = 65
    }

    var session: UInt64
    var kind: Kind
    var batch: SecretBytes

    init(session: UInt64, kind: Kind = .secrets, batch: SecretBytes) {
        self.session = session
        self.kind = kind
        self.batch = batch
    }

    /// The buffer is allocated at its final size, so that no reallocation leaves plaintext behind.
    var body: ByteBuffer {
        var body = ByteBufferAllocator().buffer(capacity: MemoryLayout<UInt64>.size + 1 + batch.count)
        body.write(session)
        body.write(kind.rawValue)
        body.write(raw: batch.bytes)
        return body
    }

    init(decoding body: ByteBuffer) throws(DecodingFailure) {
        var remainingBody = body
        guard let session = remainingBody.readInteger(as: UInt64.self),
            let byte = remainingBody.readInteger(as: UInt8.self)
        else {
            throw .truncated
        }
        guard let subject = Kind(rawValue: byte) else { throw .unknownValue }
        self.init(
            session: session, kind: subject, batch: remainingBody.withUnsafeReadableBytes { SecretBytes(copying: $0) })
    }
}

extension [DeliveryResult] {
    /// One byte per result.
    package var body: ByteBuffer { ByteBuffer(bytes: map(\.rawValue)) }

    package init(decoding body: ByteBuffer) throws(DecodingFailure) {
        self = []
        for byte in body.readableBytesView {
            guard let result = DeliveryResult(rawValue: byte) else { throw .unknownValue }
            append(result)
        }
    }
}

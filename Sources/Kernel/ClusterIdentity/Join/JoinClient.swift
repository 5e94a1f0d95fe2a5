package import Crypto
package import Encodings
package import Logging
package import NIOCore
internal import NIOPosix
internal import PeerLinks
internal import Raft
package import State
internal import TLS

/// What a new node says of itself.
package struct JoiningNode: Sendable {
    package var name: String?
    package var peerAddress: NodeAddress
    package var apiAddress: NodeAddress
    package var version: String

    package init(name: String? = nil, peerAddress: NodeAddress, apiAddress: NodeAddress, version: String) {
        self.name = name
        self.peerAddress = peerAddress
        self.apiAddress = apiAddress
        self.version = version
    }
}

/// What a new node is let in by, and whom it may tell that.
package enum JoinPass: Sendable {
    case token(JoinToken)
    /// A pod's service-account token, for the cluster of one of these authorities: SHA-256 of their certificates in DER.
    case pod(token: SecretBytes, authorities: Set<Digest>)

    package var isOfPod: Bool { if case .pod = self { true } else { false } }

    fileprivate var authorities: Set<Digest> {
        switch self {
        case .token(let token): [token.caDigest]
        case .pod(_, let authorities): authorities
        }
    }
}

/// The new node's side of a join.
package struct JoinClient: Sendable {
    /// How long a connection may take to be made.
    package static let connectTimeout = TimeAmount.seconds(5)
    /// How long the answer may take, counted from the connection: longer than a member waits for the cluster.
    package static let answerTimeout = TimeAmount.seconds(45)

    private let pass: JoinPass
    private let key: PrivateKey
    private let node: JoiningNode
    private let group: any EventLoopGroup
    private let logger: Logger
    private let answerTimeout: TimeAmount

    /// - Parameters:
    ///   - key: The node's key. Keep it until an answer is there: a join is repeated with the same one.
    ///   - group: Loops for the connections.
    package init(
        pass: JoinPass, key: PrivateKey, node: JoiningNode, group: any EventLoopGroup, logger: Logger,
        answerTimeout: TimeAmount = JoinClient.answerTimeout
    ) {
        self.pass = pass
        self.key = key
        self.node = node
        self.group = group
        self.logger = logger
        self.answerTimeout = answerTimeout
    }

    /// Asks one member after the other until one lets this node in, or says no for the whole cluster.
    ///
    /// Call it again after an error that may pass: the token is used up once, and the same key gets the same answer.
    ///
    /// - Parameters:
    ///   - addresses: Peer addresses of members.
    ///   - now: This node's clock.
    /// - Throws: ``JoinError``, the last one when there were several.
    package func join(_ addresses: [NodeAddress], now: Timestamp) async throws(JoinError) -> JoinGrant {
        var last = JoinError.noAddress
        for address in addresses {
            do throws(JoinError) {
                return try await ask(address, now: now)
            } catch {
                logger.warning("cannot join here", metadata: ["address": "\(address)", "reason": "\(error)"])
                guard error.isOfThisMember else { throw error }
                last = error
            }
        }
        throw last
    }

    private func ask(_ address: NodeAddress, now: Timestamp) async throws(JoinError) -> JoinGrant {
        let (secret, token): (SecretBytes, JoinToken?) =
            switch pass {
            case .token(let token): (token.secret, token)
            case .pod(let secret, _): (secret, nil)
            }
        let request: JoinRequest
        let context: TLSContext
        do {
            request = JoinRequest(
                secret: secret, isOfPod: token == nil, certificateRequest: try CertificateRequest.make(for: key), name: node.name,
                peerAddress: node.peerAddress, apiAddress: node.apiAddress, version: node.version, sentAt: now)
            // Any node of the authority may let others in; a certificate of the API listener is not a node's.
            context = try TLSContext.joinClient(authorities: pass.authorities, applicationProtocol: JoinProtocol.name) {
                PeerIdentity(certificate: $0) != nil
            }
        } catch {
            preconditionFailure("a key that signs and settings that are constant make a request and a context: \(error)")
        }
        let loop = group.next()
        let answer = loop.makePromise(of: Result<JoinGrant, JoinError>.self)
        do {
            // A name may have several addresses, so only the channel that connects gets handlers. Connecting from the
            // loop adds them in the same tick; from another thread, the peer's first bytes or its close could be lost.
            try await loop.flatSubmit { [request, context, answerTimeout] () -> EventLoopFuture<Void> in
                let bootstrap = ClientBootstrap(group: loop).connectTimeout(Self.connectTimeout)
                    .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                return bootstrap.connect(host: address.host, port: Int(address.port)).flatMapThrowing { channel in
                    let pipeline = channel.pipeline.syncOperations
                    // Ours first, so that it hears whatever becomes of the handshake that begins with the second.
                    try pipeline.addHandler(
                        JoinClientHandler(
                            request: request, token: token, address: address, answer: answer, timeout: answerTimeout))
                    let tls = TLSHandler(session: try context.makeJoinSession(), handshakeTimeout: answerTimeout)
                    try pipeline.addHandler(tls, position: .first)
                }
            }.get()
        } catch {
            answer.succeed(.failure(.unreachable(address)))
        }
        let result: Result<JoinGrant, JoinError>
        do {
            result = try await answer.futureResult.get()
        } catch {
            throw .answerLost(address)
        }
        let grant = try result.get()
        guard isSound(grant, now: now) else { throw .badAnswer(address) }
        return grant
    }

    /// Whether the certificate is of the pass's authority or of its successor, for our key and for the node that the answer names.
    private func isSound(_ grant: JoinGrant, now: Timestamp) -> Bool {
        guard let identity = PeerIdentity(cluster: grant.clusterID, node: grant.node) else { return false }
        do {
            let authorities = try Certificate.bundle(pem: grant.authorityPEM)
            let certificate = try Certificate(pem: grant.certificatePEM)
            for purpose in [CertificatePurpose.serverAuthentication, .clientAuthentication] {
                try certificate.verify(
                    against: authorities, for: purpose, name: .uri(identity.uri), now: now.millisecondsSince1970 / 1_000,
                    ignoresAuthorityDates: true)
            }
            let publicKey = try key.publicKeySHA256()
            return !pass.authorities.isDisjoint(with: authorities.map(\.sha256)) && certificate.publicKeySHA256 == publicKey
                && grant.nodes.contains { $0.id == grant.node && $0.admits(publicKey) }
        } catch {
            return false
        }
    }
}

package import Crypto
internal import Keyring
package import Logging
package import State

package import struct Raft.NodeID

/// Decides on a request to join. Called on any thread.
package protocol JoinService: Sendable {
    /// The hash of the token that ``JoinChallenge`` names so; refuses a token that the cluster does not know.
    func tokenHash(named name: Digest) async throws(JoinRefusal) -> Digest

    /// Lets the node in, or says why not. The same key gets the same node id again, also with another token.
    func admit(_ request: JoinRequest) async throws(JoinRefusal) -> JoinGrant
}

/// The service of a member: the token is used up and the node registered by one entry of the log, then the certificate is issued.
package struct ClusterJoinService: JoinService {
    private let store: StateStore
    private let now: @Sendable () -> Timestamp
    private let propose: ClusterProposer
    private let catchUp: @Sendable () async throws -> Void
    private let level: @Sendable () -> FeatureLevel
    private let joinAuthenticator: (any JoinAuthenticator)?
    private let isLost: JoinAuthenticator.IsLost
    private let logger: Logger

    /// - Parameters:
    ///   - isLost: See ``JoinAuthenticator``.
    ///   - level: The cluster's, which a new node's program must know.
    ///   - catchUp: Returns when queries of this node's store show all that the cluster has decided before.
    package init(
        store: StateStore, logger: Logger, now: @escaping @Sendable () -> Timestamp, level: @escaping @Sendable () -> FeatureLevel = { .v0_1 },
        isLost: @escaping @Sendable (NodeID) async -> Bool = { _ in false }, joinAuthenticator: (any JoinAuthenticator)? = nil,
        catchUp: @escaping @Sendable () async throws -> Void, propose: @escaping ClusterProposer
    ) {
        self.level = level
        self.joinAuthenticator = joinAuthenticator
        self.isLost = isLost
        self.catchUp = catchUp
        self.store = store
        self.logger = logger
        self.now = now
        self.propose = propose
    }

    package func tokenHash(named name: Digest) async throws(JoinRefusal) -> Digest {
        do {
            for isBehind in [true, false] {
                if let hash = try store.joinTokenHashes().first(where: { JoinChallenge.name(of: $0) == name }) { return hash }
                // The token may have been made a moment ago, through another node.
                if isBehind { try await catchUp() }
            }
        } catch {
            logger.warning("a token cannot be looked up now", metadata: ["reason": "\(error)"])
            throw .unavailable
        }
        throw .tokenUnknown
    }

    package func admit(_ request: JoinRequest) async throws(JoinRefusal) -> JoinGrant {
        let verified: CertificateRequest
        do throws(CertificateError) {
            verified = try CertificateRequest(verifying: request.certificateRequest)
        } catch {
            throw .malformed
        }
        // Let in, it would end at the first entry that it does not know.
        guard max(level(), .oldestServed).isSupported(to: request.version) else { throw .malformed }
        let now = now()
        // Neither time can be so far from 1970 that the difference overflows.
        guard abs(now.millisecondsSince1970 - request.sentAt.millisecondsSince1970) <= JoinProtocol.clockDifferenceMax else { throw .clocksDiffer }
        let node = NewNode(
            name: request.name, peerAddress: request.peerAddress, apiAddress: request.apiAddress, publicKey: verified.publicKeySHA256,
            version: request.version)
        let command: Command =
            if request.isOfPod { try await podAdmission(of: node, token: request.secret, now: now) } else {
                .cluster(.admitNode(tokenHash: SHA256.hash(request.secret.bytes), node))
            }
        let outcome: Outcome
        do {
            outcome = try await propose(command)
        } catch {
            logger.warning("a node cannot be let in now", metadata: ["reason": "\(error)"])
            throw .unavailable
        }
        guard case .node(let id) = outcome else { throw Self.refusal(outcome) }
        do {
            return try grant(id, verified, now: now)
        } catch {
            logger.error("a node was let in and cannot be given its certificate", metadata: ["node": "\(id)", "reason": "\(error)"])
            throw .unavailable
        }
    }

    private func podAdmission(of node: NewNode, token: SecretBytes, now: Timestamp) async throws(JoinRefusal) -> Command {
        guard let joinAuthenticator else { throw .podRefused }
        return try await joinAuthenticator.admission(of: node, token: token, now: now, isLost: isLost)
    }

    private func grant(_ id: NodeID, _ request: CertificateRequest, now: Timestamp) throws -> JoinGrant {
        guard let registry = try store.clusterRegistry(), registry.nodes.contains(where: { $0.id == id }) else { throw JoinRefusal.unavailable }
        let authority = try ClusterAuthority(registry.cluster, keyring: store.keyring)
        let certificate = try authority.nodeCertificate(for: id, request: request, now: now.millisecondsSince1970 / 1_000)
        return JoinGrant(
            clusterID: store.keyring.clusterID, region: registry.cluster.region, node: id, authorityPEM: registry.cluster.trustedPEM,
            certificatePEM: certificate.pem, keyring: store.keyring.exportForJoin(), nodes: registry.nodes,
            generation: registry.cluster.generation)
    }

    private static func refusal(_ outcome: Outcome) -> JoinRefusal {
        switch outcome {
        case .failed(.cluster(.joinTokenUnknown)), .failed(.cluster(.joinTokenUsed)): .tokenUnknown
        case .failed(.cluster(.joinTokenExpired)): .tokenExpired
        case .failed(.cluster(.nodeRemoved)), .failed(.cluster(.nodeKeyTaken)): .keyRefused
        case .failed(.cluster(.podNotTrusted)): .podRefused
        case .failed(.cluster(.podNameTaken)): .podNameTaken
        case .failed(.cluster(.podJoinedBefore)): .podJoinedBefore
        default: .unavailable
        }
    }
}

internal import Access
internal import ClusterIdentity
internal import Crypto
internal import Encodings
internal import Logging
internal import Raft
internal import State
internal import Synchronization
internal import Telemetry

/// Authenticates a joining node as a Kubernetes pod, and determines which lost node it replaces. Checks that depend on
/// the replicated state are left to ``AdmitPod``.
final class PodAuthenticator: JoinAuthenticator {
    let keyFetcher = IssuerKeyFetcher()
    private let store: StateStore
    private let logger: Logger
    /// Rate-limits logging, since callers are unauthenticated.
    private let logLimiter = Mutex(RateLimiter())

    init(store: StateStore, logger: Logger) {
        self.store = store
        self.logger = logger
    }

    func admission(of node: NewNode, token: SecretBytes, now: Timestamp, isLost: IsLost)
        async throws(JoinRefusal) -> State.Command
    {
        let trust: PodTrust?
        let nodes: [NodeRecord]
        do {
            trust = try store.get(PodTrust.key)
            nodes = try store.nodes()
        } catch { throw .unavailable }
        guard let trust else { throw logAndRefuse("no pod may join by its token; see 'conclave cluster pods trust'") }
        let pod = try await verifiedPod(of: token, by: trust, now: now)
        guard node.peerAddress.firstLabel == pod.name else { throw .podNameWrong }
        var command = AdmitPod(node: node, trustDigest: trust.digest)
        let name = "\(pod.name)/\(pod.uid)"
        command.node.name = name
        // Compare the full host name, because a node with the same pod name at another site is not a predecessor.
        let predecessor = nodes.first {
            $0.state == .active && $0.peerAddress.host == node.peerAddress.host
                && !$0.publicKeys.contains(node.publicKey)
        }
        if let predecessor, await isLost(predecessor.id) {
            logger.notice(
                "a joining pod replaces a lost node", metadata: ["pod": "\(name)", "node": "\(predecessor.id)"])
            command.replacedNode = predecessor.id
        }
        return .pods(.admit(command))
    }

    private func verifiedPod(of text: SecretBytes, by trust: PodTrust, now: Timestamp) async throws(JoinRefusal)
        -> WebIdentity.Pod
    {
        let token: WebIdentityToken
        let identity: WebIdentity
        do { token = try WebIdentityToken(text.unwipedString, now: now.millisecondsSince1970 / 1_000) } catch {
            throw logAndRefuse(error.message)
        }
        let keys = try await keys(for: token, by: trust)
        do { identity = try token.verify(by: keys, audiences: [trust.audience]) } catch {
            throw logAndRefuse(error.message)
        }
        guard identity.issuer == trust.issuer else {
            throw logAndRefuse("token issuer does not match the trusted issuer")
        }
        guard identity.subject == trust.subject else {
            throw logAndRefuse("token subject does not match the trusted service account")
        }
        guard let pod = identity.pod else { throw logAndRefuse("token is not bound to a pod") }
        guard pod.name.utf8.count + pod.uid.utf8.count < StateLimits.nodeNameBytesMax else {
            throw logAndRefuse("the pod's name is too long")
        }
        return pod
    }

    private func keys(for token: WebIdentityToken, by trust: PodTrust) async throws(JoinRefusal) -> JSONWebKeySet {
        guard trust.usesFetchedKeys else {
            guard let keys = try? JSONWebKeySet(trust.keySet) else { throw .unavailable }
            return keys
        }
        // Check the issuer first, so that a token from another issuer cannot trigger a fetch.
        guard token.issuer == trust.issuer else { throw logAndRefuse("token issuer does not match the trusted issuer") }
        do { return try await keyFetcher.keys(for: token) } catch {
            throw logAndRefuse("token signing key cannot be fetched: \(error)")
        }
    }

    /// Logs the reason, and returns a generic refusal that does not reveal it.
    private func logAndRefuse(_ reason: String) -> JoinRefusal {
        // Rate-limit by the reason's first 16 characters, which distinguish the kinds of failure and never come from
        // the token.
        if let suppressed = logLimiter.withLock({ $0.admit(String(reason.prefix(16))) }) {
            logger.warning(
                "the token of a pod is refused", metadata: ["reason": "\(reason)", "suppressed": "\(suppressed)"])
        }
        return .podRefused
    }
}

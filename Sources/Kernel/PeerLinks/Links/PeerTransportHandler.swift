package import Crypto
package import NIOCore
package import Raft
package import TLS

/// What a transport tells and asks the node that it belongs to. Called on the transport's event loop, and not after its shutdown began.
package protocol PeerTransportHandler: AnyObject {
    /// A message of the core arrived. Its two ends are those of the link: the authenticated sender, and this node.
    func received(_ message: Message)

    /// The control connection that this node made to `node` is there, or is gone.
    func connectionChanged(_ node: NodeID, isUp: Bool)

    /// Both control connections with `node` are closed, and the latest attempt to connect to it has failed. Repeated
    /// after each further attempt that fails.
    func peerIsUnreachable(_ node: NodeID)

    /// A peer asks something. The future may complete on any event loop; its failure is answered with ``PeerReply/noAnswer``.
    func answer(kind: UInt16, body: ByteBuffer, from node: NodeID) -> EventLoopFuture<PeerReply>

    /// Whether a node with a certificate of this cluster may be linked. Asked once for each connection, in both directions.
    func standing(of node: NodeID, certificate: Certificate) -> PeerStanding

    /// A member says that it links with this node no more, now or ever.
    func refused(by node: NodeID, _ end: LinkEnd, note: [UInt8])

    /// The ``Hello/note`` for a peer that this node dials.
    var helloNote: [UInt8] { get }

    /// Asked before the standing of a caller, whose hello has `note`.
    ///
    /// - Returns: The note with which to refuse it as ``LinkEnd/givenUp``; nil leaves the decision to its standing.
    func refusalNote(for node: NodeID, certificate: Certificate, note: [UInt8]) -> [UInt8]?
}

extension PeerTransportHandler {
    /// Only a handler that drives a Raft core has a use for these.
    package func peerIsUnreachable(_ node: NodeID) {}
    package var helloNote: [UInt8] { [] }
    package func refusalNote(for node: NodeID, certificate: Certificate, note: [UInt8]) -> [UInt8]? { nil }
}

/// What a node is to the cluster, as far as this node knows.
package enum PeerStanding: Hashable, Sendable {
    case member
    /// For ever: its id never comes back.
    case removed
    /// Not known, or not by this key. It may be a member that this node has not heard of yet.
    case unknown
}

/// Why a transport cannot be.
package enum PeerTransportError: Error, Hashable, Sendable {
    /// The certificate does not name this node of this cluster as its only identity.
    case credentialNamesAnotherNode
    case tls(TLSError)
    /// Started twice, or after its end.
    case notStartable
}

/// Why a request has no answer.
package enum PeerRequestError: Error, Hashable, Sendable {
    /// There is no connection to the node now. The request was not sent.
    case notConnected
    /// Too much waits for this node. The request was not sent.
    case queueFull
    /// The body does not fit into a frame. The request was not sent.
    case tooLarge
    /// No answer in time; it may have been acted on.
    case timedOut
    /// The connection ended before the answer; it may have been acted on.
    case connectionLost
    /// The other node says that it has no answer.
    case notAnswered
}

internal import PeerLinks
internal import State
internal import TLS

/// Why another region could not be reached or did not respond. The description completes a sentence that starts with
/// the region's address or name.
package enum RegionLinkFailure: Error, Hashable, Sendable, CustomStringConvertible {
    case unreachable
    /// The listener is not a Conclave node.
    case notANode
    /// The peer's certificate belongs to a cluster other than the paired one or the one named in the token.
    case wrongCluster
    /// A certificate has expired or is not yet valid, which suggests clock skew.
    case clockSkew
    /// The peer is not, or is no longer, paired with this cluster.
    case notPaired
    /// The peer descends from the paired cluster, but does not serve the region.
    case notSuccessor
    /// The peer has greeted below `FeatureLevel.oldestServed`.
    case levelTooLow
    /// The connection closed before the response arrived. The request may have been executed.
    case closed
    case timedOut
    case malformed

    package var description: String {
        switch self {
        case .unreachable: "cannot be reached"
        case .notANode: "is not a node of a cluster that can be paired"
        case .wrongCluster: "belongs to another cluster"
        case .clockSkew: "has a certificate that is not valid at this node's time; set the clocks of both"
        case .notPaired: "does not know this cluster, or no longer; pair the two again"
        case .notSuccessor: "answers only from a restored copy or a superseded cluster; run 'conclave status' there"
        case .levelTooLow:
            "has not finished its upgrade to release \(FeatureLevel.oldestServed.release ?? "") or later, "
                + "and replication waits until it is upgraded"
        case .closed: "ended the connection before it answered"
        case .timedOut: "did not answer in time"
        case .malformed: "gave an invalid answer; run the same version of conclave in both regions"
        }
    }

    /// - Parameter isHandshakeComplete: Whether the TLS handshake had completed on this side. The peer may still reject
    ///   this node's certificate.
    init(_ error: any Error, isHandshakeComplete: Bool) {
        guard let error = error as? TLSError, !error.isFromSealedNode else {
            self = isHandshakeComplete ? .closed : .unreachable
            return
        }
        // TLS alerts (RFC 8446 section 6): 42 to 48 reject a certificate, 116 is certificate_required, 120 is
        // no_application_protocol.
        switch (error.code, error.alertReceived) {
        case (_, 45?): self = .clockSkew
        case (_, (42...48)?), (_, 116?): self = .notPaired
        case (_, 120?): self = .notANode
        // OpenSSL verification results: 9 is not yet valid, 10 is expired.
        case (.peerCertificateRejected(verifyResult: 9), _), (.peerCertificateRejected(verifyResult: 10), _):
            self = .clockSkew
        case (.peerCertificateRejected, _): self = .wrongCluster
        case (.handshakeTimedOut, _): self = .timedOut
        // A load balancer without a live backend accepts a connection, and closes it.
        case (.closedInHandshake, _): self = .unreachable
        default: self = isHandshakeComplete ? .closed : .notANode
        }
    }
}

import ByteCodec
package import Crypto
package import Raft

/// The progress of replacing the cluster's certificate authority (CA).
///
/// No phase ends until every node and paired cluster has completed it, so none of them is ever shown a certificate that
/// it does not trust.
///
/// A paired cluster accepts a change of CAs only from a node of the newest CA that it knows, so an old CA can name one
/// successor and never return. A paused cluster is told nothing, so a restored copy cannot change whom it trusts.
package struct CARotation: Equatable, Sendable {
    package enum Phase: Equatable, Sendable {
        /// Both CAs are trusted, and the old one signs. The operator ends this phase once the clients trust both too.
        case trusting(nextPEM: String, sealedNextKey: [UInt8])
        /// Both CAs are trusted, and the new one signs. Nodes replace their certificates.
        case switching(formerPEM: String)
        /// Only the new CA is trusted. Nodes and paired clusters close the connections that the old one authenticated.
        case dropping
    }

    package var phase: Phase
    /// The log index at which the phase began.
    package var phaseStartIndex: UInt64
    /// The cluster ids of the paired clusters that trust exactly ``ClusterRecord/trustedPEM``.
    package var confirmedClusterIDs: [String] = []

    package func isConfirmed(by cluster: PairedCluster) -> Bool { confirmedClusterIDs.contains(cluster.clusterID) }
}

extension ClusterRecord {
    /// The CA certificates that nodes, paired clusters and clients trust: one, or the old one followed by the new one.
    package var trustedPEM: String {
        switch rotation?.phase {
        case .trusting(let next, _): authorityPEM + next
        case .switching(let oldPEM): oldPEM + authorityPEM
        case .dropping, nil: authorityPEM
        }
    }
}

extension Digest {
    /// Hashes a bundle of CA certificates, to identify it.
    package init(ofBundle pem: String) { self = SHA256.hash(pem.utf8.span.bytes) }
}

/// Changes this cluster's CAs, or the CAs that it trusts for a paired cluster.
///
/// A command that is based on outdated state is refused with ``StoreFailure/expired``.
package enum CACommand: Equatable, Sendable {
    /// Begins a rotation. The new CA's key must be sealed under the current key term.
    case beginRotation(nextPEM: String, sealedNextKey: [UInt8])
    /// Ends the phase that began at the given log index. `nextNode` is the registry's next node ID when all nodes had
    /// completed the phase; it proves that no node has joined since.
    case advancePhase(from: UInt64, nextNode: NodeID)
    /// Records which bundle a paired cluster trusts for this cluster.
    case confirmTrust(pairedCluster: String, bundle: Digest)
    /// Replaces the CAs trusted for a paired cluster that is rotating its own CA. `replacing` is the digest of the
    /// bundle that is trusted so far.
    case trustPairedCluster(String, authoritiesPEM: String, replacing: Digest)
}

// MARK: Coding

/// The tags in the encoding of a ``CACommand``. A tag number is never reused.
private enum CACommandTag: UInt8 {
    case begin = 1
    case advance = 2
    case confirm = 3
    case trustPairedCluster = 4
}

/// The tags in the encoding of a ``CARotation/Phase``. A tag number is never reused.
private enum PhaseTag: UInt8 {
    case trusting = 1
    case switching = 2
    case dropping = 3
}

extension ByteWriter {
    mutating func write(_ command: CACommand) {
        switch command {
        case .beginRotation(let next, let key):
            write(CACommandTag.begin.rawValue)
            write(next)
            write(field: key)
        case .advancePhase(let since, let nextNode):
            write(CACommandTag.advance.rawValue)
            write(since)
            write(nextNode.raw)
        case .confirmTrust(let name, let bundle):
            write(CACommandTag.confirm.rawValue)
            write(name)
            write(bundle)
        case .trustPairedCluster(let name, let authorities, let expectedDigest):
            write(CACommandTag.trustPairedCluster.rawValue)
            write(name)
            write(authorities)
            write(expectedDigest)
        }
    }

    mutating func write(_ rotation: CARotation) {
        switch rotation.phase {
        case .trusting(let next, let key):
            write(PhaseTag.trusting.rawValue)
            write(next)
            write(field: key)
        case .switching(let oldPEM):
            write(PhaseTag.switching.rawValue)
            write(oldPEM)
        case .dropping: write(PhaseTag.dropping.rawValue)
        }
        write(rotation.phaseStartIndex)
        write(list: rotation.confirmedClusterIDs) { $0.write($1) }
    }
}

extension ByteReader {
    mutating func caCommand() throws(DecodingFailure) -> CACommand {
        guard let tag = CACommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .begin:
            return .beginRotation(
                nextPEM: try certificates(), sealedNextKey: try field(max: StateLimits.sealedPrivateKeyBytesMax))
        case .advance: return .advancePhase(from: try number(), nextNode: NodeID(try number()))
        case .confirm: return .confirmTrust(pairedCluster: try clusterName(), bundle: try digest())
        case .trustPairedCluster:
            return .trustPairedCluster(try clusterName(), authoritiesPEM: try certificates(), replacing: try digest())
        }
    }

    mutating func caRotation() throws(DecodingFailure) -> CARotation {
        guard let tag = PhaseTag(rawValue: try number()) else { throw .unknownValue }
        let phase: CARotation.Phase
        switch tag {
        case .trusting:
            phase = .trusting(
                nextPEM: try certificates(), sealedNextKey: try field(max: StateLimits.sealedPrivateKeyBytesMax))
        case .switching: phase = .switching(formerPEM: try certificates())
        case .dropping: phase = .dropping
        }
        return CARotation(
            phase: phase, phaseStartIndex: try number(),
            confirmedClusterIDs: try list(max: Int(UInt16.max)) { reader throws(DecodingFailure) in
                try reader.text(max: StateLimits.clusterIDBytesMax)
            })
    }

    private mutating func clusterName() throws(DecodingFailure) -> String { try text(max: StateLimits.regionBytesMax) }
    private mutating func certificates() throws(DecodingFailure) -> String {
        try text(max: StateLimits.certificateBytesMax)
    }
}

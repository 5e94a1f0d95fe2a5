internal import NIOCore
internal import Raft

/// Which process speaks for each other node, as this node has heard: two processes must never act for one node, nor one whose disk went back in
/// time, or votes and acknowledgements could be given twice.
///
/// A node claims its identity from every peer before it takes part, and again every second.
struct IdentityClaims {
    struct Claim: Hashable {
        /// Of the node's life, from a counter on its disk.
        let incarnation: UInt64
        /// Of the process alone.
        let nonce: UInt64

        /// A repair and the start that follows it share the nonce, or the peers would refuse the node for ``silence``.
        static let processNonce = UInt64.random(in: .min ... .max)
    }

    /// How far a node's log reaches. A disk that went back in time is shorter than what it was known to hold.
    struct Reach: Equatable {
        /// The last entry that the process found when it started; the largest number for one that knows that its log is damaged and votes for
        /// nobody until it is whole.
        var found: UInt64 = .max
        /// Committed entries up to here are on the node's disk for certain.
        var kept: UInt64 = 0
    }

    enum Refusal: UInt16, Error {
        /// Another process speaks for this node right now: a copied data directory, most likely.
        case otherProcess = 1
        /// A later life of this node was seen: an old backup of its disk, most likely.
        case olderLife = 2

        var sentence: String {
            switch self {
            case .otherProcess:
                "another process runs with the identity of this node; a data directory must never be copied: stop one of them, remove the node and join again"
            case .olderLife:
                "this data directory is older than what the other nodes have seen of this node; it was restored from a backup: remove the node and join again"
            }
        }
    }

    private var claims: [NodeID: (claim: Claim, kept: UInt64, at: NIODeadline)] = [:]
    /// After this without a word the process that made a claim may be gone.
    static let silence = TimeAmount.seconds(3)

    /// The nodes whose claims keep arriving, over connections that they have opened.
    func claimants(at now: NIODeadline) -> [NodeID] { claims.filter { now - $0.value.at < Self.silence }.map(\.key) }

    /// The link to a node broke: the process that spoke for it may be gone, and a restarted one need not wait.
    mutating func release(_ node: NodeID) {
        if let known = claims[node] { claims[node] = (known.claim, known.kept, known.at - Self.silence) }
    }

    /// A node says who speaks for it. The first process keeps its place as long as it goes on saying so.
    mutating func note(_ claim: Claim, _ reach: Reach, of node: NodeID, at now: NIODeadline) throws(Refusal) {
        let known = claims[node]
        if let known, known.claim != claim {
            if now - known.at < Self.silence, known.claim.nonce != claim.nonce { throw .otherProcess }
            guard claim.incarnation > known.claim.incarnation, reach.found >= known.kept else { throw .olderLife }
        }
        claims[node] = (claim, max(known?.kept ?? 0, reach.kept), now)
    }
}

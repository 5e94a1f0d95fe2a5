internal import ByteCodec
internal import ClusterIdentity
internal import NIOCore
package import Replicas
internal import Requests
package import State

/// Why the remote region refuses a request. The raw value is sent on the wire.
package enum RegionRefusal: UInt8, Error, Hashable, Sendable, CustomStringConvertible {
    case malformed = 1
    /// The token was never issued, was used by another cluster, or has expired.
    case tokenUnknown = 2
    case tooManyAttempts = 3
    /// There is no leader or no disk space, or the node is stopping. The request may still have been executed.
    case unavailable = 4
    /// The remote cluster serves a different region from the one that was named.
    case wrongRegion = 5
    /// Both clusters serve the same region.
    case sameRegion = 6
    /// The remote cluster is already paired with another cluster under this region's name.
    case regionTaken = 7
    /// One of the two clusters is below the feature level that the other one needs.
    case levelTooLow = 8
    /// A newer session has started, from another node or from this one.
    case sessionEnded = 9
    /// One of the two clusters is not accepted as its region.
    case notAccepted = 50

    package var description: String {
        switch self {
        case .malformed: "it does not understand the request; run the same version of conclave in both regions"
        case .tokenUnknown:
            "the token is unknown, expired or used up; make a new one there with: conclave region token create"
        case .tooManyAttempts: "too many attempts with wrong tokens came from this address; wait a minute and try again"
        case .unavailable:
            "its cluster cannot write now; see that a majority of its nodes runs, and try again with the same token"
        case .wrongRegion:
            "it serves another region than the one that you named; 'conclave cluster status' there shows which"
        case .sameRegion: "both clusters serve the same region; a secret's replica needs another one"
        case .regionTaken:
            "it is paired with another cluster of this region; if it has taken over from that one, create a token here "
                + "and run 'conclave region add' there, or else remove that one there first: conclave region remove"
        case .levelTooLow: "one of the two regions must finish its upgrade; replication waits until it is upgraded"
        case .sessionEnded: "another session has begun"
        case .notAccepted: "it has not accepted this cluster as the region; run 'conclave status' in both regions"
        }
    }

    var frame: RegionFrame { RegionFrame(kind: .refusal, body: ByteBuffer(bytes: [rawValue])) }

    init(_ failure: ProposalFailure) { self = failure == .needsUpgrade ? .levelTooLow : .unavailable }

    /// Maps a failed outcome to the refusal sent to the other region. Returns nil for success.
    package init?(_ outcome: Outcome) {
        guard case .failed(let failure) = outcome else { return nil }
        self =
            switch failure.regionFailure {
            case .tokenUnknown, .tokenExpired, .tokenUsed: .tokenUnknown
            case .ownRegion: .sameRegion
            case .regionTaken: .regionTaken
            case .sessionEnded: .sessionEnded
            default: .unavailable
            }
    }

    init(decoding body: ByteBuffer) throws(DecodingFailure) {
        guard body.readableBytes == 1, let refusal = body.readableBytesView.first.flatMap(Self.init(rawValue:)) else {
            throw .unknownValue
        }
        self = refusal
    }
}

extension StoreFailure {
    /// The region failure inside this failure; nil for any other kind.
    package var regionFailure: RegionFailure? {
        if case .refusal(let failure as RegionFailure) = self { failure } else { nil }
    }
}

internal import ByteCodec
internal import Encodings
internal import Replicas
internal import State

/// The part of a greeting, in either direction, that says which of a region's clusters sends it.
struct ClusterIntroduction: Equatable {
    struct Judgement: Equatable {
        var verdict: SuccessionVerdict
        var timeline: TimelineID
    }

    var timeline: ClusterTimeline
    /// If false, the receiver stores nothing from the greeting.
    var claimsRegion: Bool
    /// What the receiver stores if it accepts the sender as a successor. The rest of a greeting omits both while the
    /// region is paused.
    var members: RegionMembership
    var endpoints: [NodeAddress]
    /// Asks the receiver to claim its region only if it has a quorum.
    var isProbe = false
    /// The sender's verdict on the receiver's claim.
    var judgement: Judgement?
}

extension ByteWriter {
    /// Starts with a presence flag, which is always set.
    mutating func write(introduction: ClusterIntroduction) {
        write(true)
        write(introduction.timeline)
        write(introduction.claimsRegion)
        write(raw: introduction.members.encoded)
        write(endpoints: introduction.endpoints)
        write(introduction.isProbe)
        write(optional: introduction.judgement) {
            $0.write($1.verdict.rawValue)
            $0.write($1.timeline)
        }
    }
}

extension ByteReader {
    mutating func introduction() throws(DecodingFailure) -> ClusterIntroduction {
        guard try flag() else { throw .unknownValue }
        return ClusterIntroduction(
            timeline: try clusterTimeline(), claimsRegion: try flag(), members: try read(),
            endpoints: try endpoints(), isProbe: try flag(),
            judgement: try optional { reader throws(DecodingFailure) in
                .init(verdict: try SuccessionVerdict(from: &reader), timeline: try reader.timelineID())
            })
    }
}

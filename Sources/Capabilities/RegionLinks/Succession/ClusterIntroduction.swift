internal import ByteCodec
internal import Encodings
internal import Replicas
internal import State

/// The part of a greeting, in either direction, that says which of a region's clusters sends it. Since
/// `FeatureLevel.v0_11`.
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
    /// - Parameter level: The sender's feature level.
    mutating func write(introduction: ClusterIntroduction?, at level: FeatureLevel) {
        guard level >= .v0_11 else { return }
        write(optional: introduction) { writer, introduction in
            writer.write(introduction.timeline)
            writer.write(introduction.claimsRegion)
            writer.write(raw: introduction.members.encoded)
            writer.write(endpoints: introduction.endpoints)
            writer.write(introduction.isProbe)
            writer.write(optional: introduction.judgement) {
                $0.write($1.verdict.rawValue)
                $0.write($1.timeline)
            }
        }
    }
}

extension ByteReader {
    /// - Parameter level: The sender's feature level.
    mutating func introduction(at level: FeatureLevel) throws(DecodingFailure) -> ClusterIntroduction? {
        guard level >= .v0_11, try flag() else { return nil }
        return ClusterIntroduction(
            timeline: try clusterTimeline(), claimsRegion: try flag(), members: try read(),
            endpoints: try endpoints(), isProbe: try flag(),
            judgement: try optional { reader throws(DecodingFailure) in
                .init(verdict: try SuccessionVerdict(from: &reader), timeline: try reader.timelineID())
            })
    }
}

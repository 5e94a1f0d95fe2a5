package import ByteCodec
package import Encodings
package import LMDB
package import State

/// Records which cluster this one accepts as a paired region. A cluster shares its ID and CA with its restored copies,
/// so only timelines distinguish them. Sealed, in the table `regions`. Since ``FeatureLevel/v0_11``.
package struct RegionSuccession: Equatable, Sendable {
    /// A cluster that was accepted before. It is remembered so that it can be told of its successor.
    package struct Predecessor: Equatable, Sendable {
        package var timeline: TimelineID
        package var members: RegionMembership
        package var endpoints: [NodeAddress]
    }

    /// The local operator's choice of a timeline. It is used once, and expires so that a forgotten copy cannot use it.
    struct Approval: Equatable {
        static let validDays = 1

        var timeline: TimelineID
        var expiresAt: Timestamp
    }

    private static let format: UInt8 = 1
    static let predecessorsMax = 16

    /// The accepted cluster's timeline when it was accepted; nil if that cluster has reported none.
    package var timeline: ClusterTimeline?
    /// Oldest first. Never includes ``timeline``.
    package var predecessors: [Predecessor] = []
    var approval: Approval?
    /// Whether the accepted cluster has become a copy again, because a third region still reaches its predecessor.
    package var hasSteppedDown = false
    /// Whether another cluster has claimed the region since the accepted one last sent a request.
    package var isChallenged = false
    /// The log index of the last answer to a challenge. A concurrent challenge cannot hide it.
    package var lastAnswerIndex: UInt64 = 0
    /// This cluster's own timeline, once the region has accepted its succession.
    package var acceptedLocalTimeline: TimelineID?
    /// Whether the region has approved this cluster's return since it last stepped down.
    package var hasApprovedReturn = false

    /// Whether the accepted cluster has replaced the one with this timeline.
    package func supersedes(_ id: TimelineID) -> Bool {
        timeline?.descends(from: id) == true || predecessors.contains { $0.timeline == id }
    }

    /// Whether the cluster with this timeline may replace the accepted one, even if that answers.
    package func isApproved(_ id: TimelineID, at now: Timestamp) -> Bool {
        if let approval, approval.timeline == id, now < approval.expiresAt { return true }
        return hasSteppedDown && predecessors.last?.timeline == id
    }
}

extension RegionSuccession: RegionRow {
    package static let prefix: [UInt8] = [50]

    static func key(of region: String) -> RowKey<Self> { makeKey { $0.write(region) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        timeline = try reader.flag() ? try reader.clusterTimeline() : nil
        predecessors = try reader.list(max: Self.predecessorsMax) { reader throws(DecodingFailure) in
            Predecessor(
                timeline: try reader.timelineID(), members: try reader.read(),
                endpoints: try reader.storedEndpoints())
        }
        approval = try reader.flag() ? try Approval(timeline: reader.timelineID(), expiresAt: reader.timestamp()) : nil
        hasSteppedDown = try reader.flag()
        isChallenged = try reader.flag()
        lastAnswerIndex = try reader.number()
        acceptedLocalTimeline = try reader.flag() ? try reader.timelineID() : nil
        hasApprovedReturn = try reader.flag()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(optional: timeline) { $0.write($1) }
        bytes.write(list: predecessors) {
            $0.write($1.timeline)
            $0.write($1.members)
            $0.write(list: $1.endpoints) { $0.write($1) }
        }
        bytes.write(optional: approval) {
            $0.write($1.timeline)
            $0.write($1.expiresAt)
        }
        bytes.write(hasSteppedDown)
        bytes.write(isChallenged)
        bytes.write(lastAnswerIndex)
        bytes.write(optional: acceptedLocalTimeline) { $0.write($1) }
        bytes.write(hasApprovedReturn)
    }
}

/// A region's answer to a cluster that claims to be its paired region. The raw values are stored and sent.
package enum SuccessionVerdict: UInt8, ByteCodable, Sendable {
    case accepted = 1
    /// The cluster that it would replace still answers.
    case refused = 2
    /// Another cluster has replaced it.
    case superseded = 3
    /// For a cluster that has not claimed yet: the region would accept its claim.
    case approved = 4
}

extension ReplicaQueries {
    package func succession(ofRegion name: String) throws -> RegionSuccession {
        try store.environment.read { txn in try succession(ofRegion: name, in: txn) }
    }

    func succession(ofRegion name: String, in txn: borrowing some Transaction & ~Copyable) throws -> RegionSuccession {
        try store.get(RegionSuccession.key(of: name), in: txn) ?? RegionSuccession()
    }

    /// Returns the timeline of the cluster that may deliver for a region; nil until both have ``FeatureLevel/v0_11``.
    package func timeline(ofRegion name: String) throws -> ClusterTimeline? { try succession(ofRegion: name).timeline }

    package func timeline(ofRegion name: String, in txn: borrowing some Transaction & ~Copyable) throws
        -> ClusterTimeline?
    {
        try succession(ofRegion: name, in: txn).timeline
    }

    /// Whether the region has accepted this cluster's succession. An original needs none.
    package func isSuccessionAccepted(by region: String) throws -> Bool {
        let timeline = try store.timeline()
        return try timeline.role == .original || succession(ofRegion: region).acceptedLocalTimeline == timeline.id
    }
}

extension ClusterTimeline {
    /// Whether this cluster tells a paired region that it is the one that serves its own region.
    ///
    /// A restore pauses every region. So a copy's region that is not paused was paired after the restore, or was resumed
    /// below ``FeatureLevel/v0_11``.
    package func claimsRegion(towards record: RegionRecord) -> Bool { isActive || role == .copy && !record.isPaused }
}

package import ByteCodec

/// Identifies one unbroken history of a cluster's log. Random, except for ``founding``.
package struct TimelineID: RawRepresentable, Hashable, LosslessStringConvertible, Sendable {
    private static let digitCount = 16
    /// The timeline on which every cluster starts.
    package static let founding = TimelineID(rawValue: 0)

    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// Parses 16 hexadecimal digits.
    package init?(_ text: String) {
        guard text.utf8.count == Self.digitCount, text.allSatisfy(\.isHexDigit), let number = UInt64(text, radix: 16)
        else { return nil }
        rawValue = number
    }

    package static func random() -> TimelineID { TimelineID(rawValue: .random(in: 1 ... .max)) }

    package var description: String {
        let digits = String(rawValue, radix: 16)
        return String(repeating: "0", count: Self.digitCount - digits.count) + digits
    }
}

/// Identifies a log entry. An index alone is ambiguous, since each restore reuses those after its fork.
package struct TimelinePosition: Hashable, Sendable {
    package var timeline: TimelineID
    package var index: UInt64

    package init(timeline: TimelineID, index: UInt64) {
        self.timeline = timeline
        self.index = index
    }
}

/// The history that a cluster's state descends from, and the cluster's role among those that share that history.
///
///     original ── restore ──► copy ── the operator declares ──► successor
///                               ▲────────── a region refuses ───────┘
///
///     original or successor ── a region reports a successor ──► superseded ── the operator declares ──► successor
///                           └─ a recovery gave up its nodes ───────┘
package struct ClusterTimeline: Equatable, Sendable {
    /// The raw values are stored.
    package enum Role: UInt8, Sendable {
        case original = 1
        /// Serves its own clients, but changes nothing that its original uses.
        case copy = 2
        case successor = 3
        /// Like a copy, but also refuses writes.
        case superseded = 4
    }

    /// Older ancestors are forgotten, so their entries count as unknown.
    static let ancestorsMax = 64
    package static let founding = ClusterTimeline(id: .founding, role: .original)

    package var id: TimelineID
    package var role: Role
    /// Oldest first, each with the last index that this timeline has inherited from it.
    package var ancestors: [TimelinePosition]
    /// The region that refused this cluster's succession, or reported its successor. Nil while ``isActive``, and if
    /// only a recovered cluster has superseded this one.
    package var rejectedBy: String?

    package init(id: TimelineID, role: Role, ancestors: [TimelinePosition] = [], rejectedBy: String? = nil) {
        self.id = id
        self.role = role
        self.ancestors = ancestors
        self.rejectedBy = rejectedBy
    }

    /// Where this timeline forked; nil for the founding one.
    package var parent: TimelinePosition? { ancestors.last }

    /// Whether the cluster may act on other regions, databases and backups.
    package var isActive: Bool { role == .original || role == .successor }

    /// Whether the entry at `position` is certain to be part of this timeline's history.
    package func includes(_ position: TimelinePosition) -> Bool {
        position.timeline == id || ancestors.contains { $0.timeline == position.timeline && position.index <= $0.index }
    }

    package func descends(from other: TimelineID) -> Bool { ancestors.contains { $0.timeline == other } }

    /// Returns a child with the same role, which inherits the entries up to `index`.
    package func forked(as newID: TimelineID, at index: UInt64) -> ClusterTimeline {
        var child = self
        child.id = newID
        child.ancestors = (ancestors + [TimelinePosition(timeline: id, index: index)]).suffix(Self.ancestorsMax).map {
            TimelinePosition(timeline: $0.timeline, index: min($0.index, index))
        }
        return child
    }
}

extension ByteWriter {
    package mutating func write(_ id: TimelineID) { write(id.rawValue) }

    package mutating func write(_ position: TimelinePosition) {
        write(position.timeline)
        write(position.index)
    }

    package mutating func write(_ timeline: ClusterTimeline) {
        write(timeline.id)
        write(timeline.role.rawValue)
        write(list: timeline.ancestors) { $0.write($1) }
        write(optional: timeline.rejectedBy) { $0.write($1) }
    }
}

extension ByteReader {
    package mutating func timelineID() throws(DecodingFailure) -> TimelineID { TimelineID(rawValue: try number()) }

    package mutating func timelinePosition() throws(DecodingFailure) -> TimelinePosition {
        TimelinePosition(timeline: try timelineID(), index: try number())
    }

    package mutating func clusterTimeline() throws(DecodingFailure) -> ClusterTimeline {
        let id = try timelineID()
        guard let role = ClusterTimeline.Role(rawValue: try number()) else { throw .unknownValue }
        let ancestors = try list(max: ClusterTimeline.ancestorsMax) { reader throws(DecodingFailure) in
            try reader.timelinePosition()
        }
        return ClusterTimeline(
            id: id, role: role, ancestors: ancestors, rejectedBy: try optionalText(max: StateLimits.regionBytesMax))
    }
}

extension TimelineID: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.timelineID() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

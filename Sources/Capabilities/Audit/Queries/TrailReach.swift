internal import AuditRecords
internal import AuditTrail
internal import Encodings
internal import Raft
package import State

/// How far back the cluster's audit records go. Every reader of the trail checks its period against this, so that it
/// does not take a record that is gone for a call that never happened. It also asks for its ``RegionGap``s, since
/// each region records only the calls that it has answered.
package struct TrailReach: Sendable {
    /// A period in which a node may have answered calls, and of which no record is left.
    struct Gap: Equatable, Sendable {
        enum Cause: Sendable { case pruned, notRecorded, notCopied, restored, notArchived }

        let node: UInt64
        /// In milliseconds since 1970.
        var start = Int64.min
        let end: Int64
        let cause: Cause

        /// Completes "Records of node N may be missing: ".
        var reason: String {
            let time = UTCTime(millisecondsSince1970: end).text
            return switch cause {
            case .pruned: "those from before \(time) were deleted"
            case .notRecorded: "its trail begins only at \(time)"
            case .notCopied: "it was removed at \(time), and no node that answers has a copy"
            case .restored: "the cluster was restored at \(time), and backups do not contain the trail"
            case .notArchived: "the archive has none from before \(time)"
            }
        }
    }

    /// How long after joining a node may write its first record.
    private static let startupMilliseconds: Int64 = 300_000

    var gaps: [Gap] = []
    /// The time of the oldest record; nil if there is none.
    var oldestRecordTime: Int64?

    /// When the last gap ends; nil if the trail covers the cluster's whole life.
    package var gapsEnd: Timestamp? { gaps.map(\.end).max().map { Timestamp(millisecondsSince1970: $0) } }
    /// The time from which every node has its records; nil if no node has any.
    package var start: Timestamp? { gapsEnd ?? oldestRecordTime.map { Timestamp(millisecondsSince1970: $0) } }

    /// Returns the gaps that make the query's result incomplete. A query without a start asks for whatever is left, so
    /// a gap counts only if that query also ends in it.
    func gaps(in query: AuditQuery) -> [Gap] {
        let earliestTime = query.since == .min ? query.until : query.since
        return gaps.filter { earliestTime < $0.end && query.until >= $0.start }
    }

    /// Returns the time from which the result of a query without a start is complete; nil if no gap limits it.
    func limit(of query: AuditQuery) -> Int64? {
        query.since == .min && gaps(in: query).isEmpty ? gaps.map(\.end).filter { $0 <= query.until }.max() : nil
    }
}

extension TrailReach {
    /// Finds the oldest record of each trail or of its copies. Leaves out a node whose trail cannot be read now, since
    /// the search itself reports that.
    ///
    /// - Parameter keys: All trails of the cluster, by ``ChainID/key``.
    init(of members: [AuditOverview.Member], keys: [UInt64], in trails: any ClusterTrails) async {
        self.init()
        var oldestRecords: [UInt64: AuditEntry] = [:]
        var unreadableKeys = Set<UInt64>()
        let tasks = keys.map { key in Task { try await trails.oldestRecord(in: key) } }
        for (key, task) in zip(keys, tasks) {
            do { oldestRecords[key] = try await task.value } catch { unreadableKeys.insert(key) }
        }
        oldestRecordTime = oldestRecords.values.map(\.record.time).min()
        for member in members where !unreadableKeys.contains(member.id) {
            // A node that has lost its disk starts again at record 1, and a branch has its earlier records.
            let current = oldestRecords[member.id]
            let oldest =
                current?.head.count ?? 1 > 1
                ? current : oldestRecords.values.filter { $0.node == member.id }.min { $0.record.time < $1.record.time }
            if let gap = Self.gap(of: member, before: oldest, among: members) { gaps.append(gap) }
        }
    }

    private static func gap(
        of member: AuditOverview.Member, before oldest: AuditEntry?,
        among members: [AuditOverview.Member]
    ) -> Gap? {
        func gap(until end: Int64, _ cause: Gap.Cause) -> Gap {
            Gap(node: member.id, start: min(member.addedAt, end), end: end, cause: cause)
        }
        if let removedAt = member.removedAt {
            // A restore removes all nodes and adds its own in one step.
            if members.contains(where: { $0.id > member.id && $0.addedAt == removedAt }) {
                return gap(until: removedAt, .restored)
            }
            if oldest == nil, member.anchor.head.count > 0 { return gap(until: removedAt, .notCopied) }
        }
        guard let oldest else { return nil }
        if oldest.head.count > 1 { return gap(until: oldest.record.time, .pruned) }
        guard oldest.record.time > member.addedAt + startupMilliseconds else { return nil }
        return gap(until: oldest.record.time, .notRecorded)
    }
}

extension ClusterTrails {
    /// - Returns: Nil if neither the trail nor a copy has a record.
    fileprivate func oldestRecord(in key: UInt64) async throws -> AuditEntry? {
        var start: UInt64 = 1
        while true {
            let page = try await search(AuditQuery(), on: key, from: start, limit: 1)
            if let entry = try page.entries(of: key).first { return entry }
            if page.gap?.isFailure == true { throw NodeUnreachable() }
            if page.isLast { return nil }
            start = page.next
        }
    }
}

extension AuditClient {
    /// Call this after reading, since retention may delete records meanwhile.
    func reach() async -> TrailReach { await TrailReach(of: overview.members, keys: overview.searched, in: self) }
}

extension AuditOverview.Member {
    /// Every node that has ever been a member.
    static func all(in store: StateStore) throws -> [Self] {
        try store.nodes().map { node in
            var member = Self(
                id: node.id.raw, isRemoved: node.state != .active, anchor: try store.auditAnchor(of: node.id),
                addedAt: node.addedAt.millisecondsSince1970)
            if case .removed(let time) = node.state { member.removedAt = time.millisecondsSince1970 }
            return member
        }
    }
}

package import AuditRecords

/// A record that a leader wrote for a removed node, from its pending copy in the state.
///
/// The leader cannot rule out that the removed node or an earlier leader has written it too, since their trails may be
/// unreachable. So searches and tallies skip a substitute if they also cover the original or a preceding substitute.
struct SubstituteRecord: Codable, Sendable {
    fileprivate static let termPrefix = "writtenInTerm="

    /// The Raft term of the leader that wrote it.
    let term: UInt64
    let number: UInt64
    let request: AuditID
    let time: Int64

    /// Returns nil for any other record.
    init?(_ frame: RecordFrame) {
        guard let term = Self.term(in: frame.fields) else { return nil }
        self.term = term
        number = frame.head.count
        request = frame.requestID
        time = frame.time
    }

    init?(_ entry: AuditEntry) {
        guard let term = entry.record.fields.bytes.withUnsafeBytes({ Self.term(in: FieldReader(remainingBytes: $0)) })
        else {
            return nil
        }
        self.term = term
        number = entry.head.count
        request = entry.record.requestID
        time = entry.record.time
    }

    private static func term(in fields: FieldReader) -> UInt64? {
        fields.first { $0.field == .detail && $0.text.starts(with: termPrefix.utf8) }
            .flatMap { UInt64($0.text.part(from: termPrefix.utf8.count).text) }
    }
}

extension AuditFields {
    package mutating func markAsSubstitute(forRemovedNode node: UInt64, term: UInt64) {
        add(.detail, "removedNode=\(node)")
        add(.detail, "\(SubstituteRecord.termPrefix)\(term)")
    }
}

extension ClusterTrails {
    /// Keeps a query small enough for one message.
    private static var requestsPerQueryMax: Int { 256 }

    /// Returns the numbers of the substitutes in `trail` that repeat another match of `query`. Of several substitutes,
    /// the oldest is kept, since a search may have passed a newer one's trail before it was written.
    ///
    /// - Parameter ends: For each trail, the first record that the caller does not cover.
    /// - Parameter unreadable: The trails that are not asked again, since each may cost a timeout.
    func duplicates(
        among substitutes: [SubstituteRecord], in trail: UInt64, matching query: AuditQuery,
        before ends: [UInt64: UInt64] = [:], skipping unreadable: Set<UInt64> = []
    ) async -> Set<UInt64> {
        var unreadable = unreadable
        var duplicates = Set<UInt64>()
        for start in stride(from: 0, to: substitutes.count, by: Self.requestsPerQueryMax) {
            let batch = substitutes[start...].prefix(Self.requestsPerQueryMax)
            let substitutesByRequest = Dictionary(grouping: batch, by: \.request)
            var query = query
            query.isNewestFirst = false
            query.requests = Array(substitutesByRequest.keys)
            query.since = batch.map(\.time).reduce(.max, min)
            query.until = batch.map(\.time).reduce(.min, max)
            for other in (try? chainKeys()) ?? [] where !unreadable.contains(other) {
                let isReadable = await forEachMatch(of: query, in: other) { entry in
                    guard entry.head.count < ends[other] ?? .max,
                        entry.record.fields[.outcome] != AuditOutcome.unknown.rawValue
                    else { return }
                    for substitute in substitutesByRequest[entry.record.requestID] ?? []
                    where SubstituteRecord(entry).map({
                        ($0.term, other, $0.number) < (substitute.term, trail, substitute.number)
                    }) ?? true {
                        duplicates.insert(substitute.number)
                    }
                }
                if !isReadable { unreadable.insert(other) }
            }
        }
        return duplicates
    }

    /// - Returns: False if neither the trail nor a copy of it can be read.
    private func forEachMatch(of query: AuditQuery, in trail: UInt64, _ visit: (AuditEntry) -> Void) async -> Bool {
        var start: UInt64 = 1
        while let page = try? await search(query, on: trail, from: start, limit: 2 * Self.requestsPerQueryMax),
            let entries = try? page.entries(of: trail)
        {
            for entry in entries { visit(entry) }
            if page.isLast { return true }
            start = page.next
        }
        return false
    }
}

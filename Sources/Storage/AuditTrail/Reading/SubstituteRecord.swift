package import AuditRecords

/// A record that a leader wrote for a removed node, from its pending copy in the state.
///
/// The leader cannot rule out that the removed node or an earlier leader has written it too, since their trails may be
/// unreachable. So searches and tallies skip a substitute if they also cover the original or a preceding substitute.
struct SubstituteRecord: Codable, Sendable {
    fileprivate static let detailPrefix = "removedNode="

    let number: UInt64
    let request: AuditID
    let time: Int64

    /// Returns nil for any other record.
    init?(_ frame: RecordFrame) {
        guard Self.hasMark(frame.fields) else { return nil }
        number = frame.head.count
        request = frame.requestID
        time = frame.time
    }

    init?(_ entry: AuditEntry) {
        guard entry.record.fields.bytes.withUnsafeBytes({ Self.hasMark(FieldReader(remainingBytes: $0)) }) else {
            return nil
        }
        number = entry.head.count
        request = entry.record.requestID
        time = entry.record.time
    }

    private static func hasMark(_ fields: FieldReader) -> Bool {
        fields.contains { $0.field == .detail && $0.text.starts(with: detailPrefix.utf8) }
    }
}

extension AuditFields {
    package mutating func markAsSubstitute(forRemovedNode node: UInt64) {
        add(.detail, "\(SubstituteRecord.detailPrefix)\(node)")
    }
}

extension ClusterTrails {
    /// Keeps a query small enough for one message.
    private static var requestsPerQueryMax: Int { 256 }

    /// Returns the numbers of the substitutes in `trail` that repeat another match of `query`. Of several substitutes,
    /// the one with the lowest trail key and number is kept. A trail that cannot be read hides nothing.
    ///
    /// - Parameter ends: For each trail, the first record that the caller does not cover.
    func duplicates(
        among substitutes: [SubstituteRecord], in trail: UInt64, matching query: AuditQuery,
        before ends: [UInt64: UInt64] = [:]
    ) async -> Set<UInt64> {
        var duplicates = Set<UInt64>()
        for start in stride(from: 0, to: substitutes.count, by: Self.requestsPerQueryMax) {
            let batch = substitutes[start...].prefix(Self.requestsPerQueryMax)
            let substitutesByRequest = Dictionary(grouping: batch, by: \.request)
            var query = query
            query.isNewestFirst = false
            query.requests = Array(substitutesByRequest.keys)
            query.since = batch.map(\.time).reduce(.max, min)
            query.until = batch.map(\.time).reduce(.min, max)
            for other in (try? chainKeys()) ?? [] {
                try? await forEachMatch(of: query, in: other) { entry in
                    guard entry.head.count < ends[other] ?? .max,
                        entry.record.fields[.outcome] != AuditOutcome.unknown.rawValue
                    else { return }
                    for substitute in substitutesByRequest[entry.record.requestID] ?? []
                    where SubstituteRecord(entry) == nil || (other, entry.head.count) < (trail, substitute.number) {
                        duplicates.insert(substitute.number)
                    }
                }
            }
        }
        return duplicates
    }

    private func forEachMatch(of query: AuditQuery, in trail: UInt64, _ visit: (AuditEntry) -> Void) async throws {
        var start: UInt64 = 1
        while true {
            let page = try await search(query, on: trail, from: start, limit: 2 * Self.requestsPerQueryMax)
            for entry in try page.entries(of: trail) { visit(entry) }
            if page.isLast { return }
            start = page.next
        }
    }
}

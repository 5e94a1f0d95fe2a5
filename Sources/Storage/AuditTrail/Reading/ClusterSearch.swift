internal import AuditRecords

/// Access to the audit trails of all nodes.
package protocol ClusterTrails: Sendable {
    /// The trails to search, by ``ChainID/key``.
    func chainKeys() throws -> [UInt64]
    func search(_ query: AuditQuery, on node: UInt64, from start: UInt64, limit: Int) async throws -> AuditPage
}

/// Searches the trails of several nodes and merges the results by time. Each node's records keep their order.
package struct ClusterSearch {
    private struct Source {
        let node: UInt64
        var cursor: UInt64
        var entries: ArraySlice<AuditEntry> = []
        var isExhausted = false
    }

    private let trails: any ClusterTrails
    private let query: AuditQuery
    private let pageSize: Int
    private var sources: [Source]
    /// Unlike ``failures``, this leaves out the trails that are read from a copy.
    private var unreadableTrails: Set<UInt64> = []
    /// For each node, the number of the first record to exclude as too new.
    package var endRecordByNode: [UInt64: UInt64] = [:]
    /// The nodes whose records are omitted, with the reason.
    package private(set) var failures: [UInt64: String] = [:]
    /// Full sentences that describe the missing records of removed nodes.
    package private(set) var gapMessages: [UInt64: String] = [:]
    /// The nodes on which damaged records were skipped.
    package private(set) var damagedNodes: Set<UInt64> = []

    /// - Parameter positions: The positions of an earlier search, to resume it.
    package init(
        _ query: AuditQuery, in trails: any ClusterTrails, from positions: [UInt64: UInt64] = [:], pageSize: Int
    ) throws {
        self.trails = trails
        self.query = query
        self.pageSize = pageSize
        sources = try trails.chainKeys().map {
            Source(node: $0, cursor: positions[$0] ?? (query.isNewestFirst ? .max : 1))
        }
    }

    /// For each node, the first record that has not been returned or skipped.
    package var positions: [UInt64: UInt64] {
        Dictionary(sources.map { ($0.node, $0.entries.first?.head.count ?? $0.cursor) }) { $1 }
    }

    package var isAtEnd: Bool { sources.allSatisfy { $0.isExhausted && $0.entries.isEmpty } }

    /// Excludes records written from now on. Use only with oldest-first searches.
    package mutating func excludeFutureRecords() async {
        for source in sources {
            endRecordByNode[source.node] = try? await trails.search(query, on: source.node, from: .max, limit: 1).next
        }
    }

    /// - Returns: The next entry, or nil at the end or after the deadline.
    package mutating func next(before deadline: ContinuousClock.Instant? = nil) async -> AuditEntry? {
        while case let drainedIndices = sources.indices.filter({
            sources[$0].entries.isEmpty && !sources[$0].isExhausted
        }),
            !drainedIndices.isEmpty
        {
            if let deadline, .now > deadline { return nil }
            await refill(drainedIndices)
        }
        let times = sources.indices.compactMap { index in sources[index].entries.first.map { ($0.record.time, index) } }
        guard let (_, index) = query.isNewestFirst ? times.max(by: <) : times.min(by: <) else { return nil }
        return sources[index].entries.popFirst()
    }

    private mutating func refill(_ indexes: [Int]) async {
        let pageTasks = indexes.map { [trails, query, pageSize, sources] index in
            Task {
                try await trails.search(query, on: sources[index].node, from: sources[index].cursor, limit: pageSize)
            }
        }
        for (index, answer) in zip(indexes, pageTasks) {
            let node = sources[index].node
            do {
                let page = try await answer.value
                if page.hasDamage == true { damagedNodes.insert(page.origin ?? node) }
                if let gap = page.gap {
                    if gap.isFailure { failures[gap.node] = gap.text } else { gapMessages[gap.node] = gap.text }
                }
                let end = endRecordByNode[node] ?? .max
                var entries = try page.entries(of: node).prefix { $0.head.count < end }
                let duplicates = await trails.duplicates(
                    among: entries.compactMap(SubstituteRecord.init), in: node, matching: query,
                    before: endRecordByNode, skipping: unreadableTrails
                )
                entries.removeAll { duplicates.contains($0.head.count) }
                sources[index] = Source(
                    node: node, cursor: page.next, entries: entries, isExhausted: page.isLast || page.next >= end)
            } catch {
                failures[node] = "\(error)"
                unreadableTrails.insert(node)
                sources[index].isExhausted = true
            }
        }
    }
}

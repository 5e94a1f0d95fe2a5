package import API
internal import Access
internal import Policies
internal import State

extension Call {
    /// One page of the secrets of the caller's account that match, and that the caller may describe.
    ///
    /// The work is done off the event loop, in steps between which other calls get their turn.
    ///
    /// - Parameter cursor: ``NameWalk/next`` of the page before; empty for the first page.
    package func search(_ query: NameQuery, from cursor: [UInt8]) throws(APIError) -> Reply<NameWalk> {
        try read { _ in () }.flatMap { _ throws(APIError) in try finish(Search(query: query, walk: NameWalk(query, from: cursor))) }
    }

    private func finish(_ search: Search) throws(APIError) -> Reply<NameWalk> {
        try offload(holding: search.byteCount) { try search.advanced(for: self) }.flatMap { search throws(APIError) in
            search.walk.isDone ? .now(search.walk) : try finish(search)
        }
    }
}

/// A walk on behalf of a caller.
private struct Search: Sendable {
    private static let action = Action("secretsmanager:DescribeSecret")

    let query: NameQuery
    var walk: NameWalk
    /// With the reach that they were found for.
    var ranges: (reach: Set<[UInt8]>, ranges: NameRanges)?

    var byteCount: Int { walk.byteCount + (ranges?.ranges.beginnings.reduce(0) { $0 + $1.count + 48 } ?? 0) }

    /// One step further. The step is repeated if the caller's rights change meanwhile: what it found may be newer than the right to know it.
    func advanced(for call: Call) throws(APIError) -> Search {
        try call.services.authorizer.withStableRights(of: call) { rights throws(APIError) in
            var search = self
            try call.store.ask { try search.step(in: $0, call, rights) }
            return search
        }
    }

    private mutating func step(in store: StateStore, _ call: Call, _ rights: CallerRights) throws {
        let reach = rights.caller.kind == .root ? [[]] : rights.policies.reach(of: Self.action)
        let current = if let ranges, ranges.reach == reach { ranges.ranges } else { try store.nameRanges(for: query, reach: reach) }
        ranges = (reach, current)
        try walk.step(through: current, of: store) { secret in
            let facts = call.services.identities.facts(of: secret)
            let address = SecretAddress(key: SecretKey(account: secret.arn.account, name: secret.arn.name), suffix: secret.arn.suffix)
            let check = try AccessCheck(call, rights, on: .secret(.here(address), id: facts.arn, facts: facts)) { _ in nil }
            return try check.isAllowed(Self.action)
        }
    }
}

extension NameWalk {
    /// About how much memory the records that were found hold.
    package var byteCount: Int {
        records.lazy.flatMap { $0.tags ?? [] }.reduce(records.count * 4_096) { $0 + $1.key.rawValue.utf8.count + $1.value.utf8.count }
    }
}

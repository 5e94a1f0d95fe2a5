package import API
internal import Access
internal import Policies
internal import State

extension Call {
    /// Returns one page of the matching secrets in the caller's account that the caller may describe.
    ///
    /// The work runs off the event loop, in steps, so that other calls can run in between.
    ///
    /// - Parameter cursor: The previous page's ``NameScan/next``; empty for the first page.
    package func search(_ query: NameQuery, from cursor: [UInt8]) throws(APIError) -> Reply<NameScan> {
        try waitUntilVisible().flatMap { _ throws(APIError) in
            try runToCompletion(Search(query: query, scan: NameScan(query, from: cursor)))
        }
    }

    private func runToCompletion(_ search: Search) throws(APIError) -> Reply<NameScan> {
        try offload(holding: search.byteCount) { try search.advanced(for: self) }.flatMap { search throws(APIError) in
            search.scan.isDone ? .now(search.scan) : try runToCompletion(search)
        }
    }
}

/// A name scan that applies a caller's permissions.
private struct Search: Sendable {
    private static let action = Action("secretsmanager:DescribeSecret")

    let query: NameQuery
    var scan: NameScan
    /// The cached ranges, with the policy reach that they were computed for.
    var ranges: (reach: Set<[UInt8]>, ranges: NameRanges)?

    var byteCount: Int { scan.byteCount + (ranges?.ranges.prefixes.reduce(0) { $0 + $1.count + 48 } ?? 0) }

    /// Runs one step. The step is repeated if the caller's permissions change meanwhile, since it may have seen data
    /// that is newer than those permissions.
    func advanced(for call: Call) throws(APIError) -> Search {
        try call.services.authorizer.withStableRights(of: call) { rights throws(APIError) in
            var search = self
            try call.store.runQuery { try search.step(in: $0, call, rights) }
            return search
        }
    }

    private mutating func step(in store: StateStore, _ call: Call, _ rights: CallerRights) throws {
        let reach = rights.caller.kind == .root ? [[]] : rights.policies.allowedResourcePrefixes(of: Self.action)
        let current =
            if let ranges, ranges.reach == reach { ranges.ranges } else {
                try store.nameRanges(for: query, reach: reach)
            }
        ranges = (reach, current)
        try scan.step(through: current, of: store) { secret in
            let facts = call.services.identities.facts(of: secret)
            let address = SecretAddress(
                key: SecretKey(account: secret.arn.account, name: secret.arn.name), suffix: secret.arn.suffix)
            let check = try AccessCheck(call, rights, on: .secret(.local(address), id: facts.arn, facts: facts)) { _ in
                nil
            }
            return try check.isAllowed(Self.action)
        }
    }
}

extension NameScan {
    /// The approximate memory used by the records found.
    package var byteCount: Int {
        records.lazy.flatMap { $0.tags ?? [] }.reduce(records.count * 4_096) {
            $0 + $1.key.rawValue.utf8.count + $1.value.utf8.count
        }
    }
}

package import API
internal import Access
internal import Policies
internal import State

extension Call {
    /// Returns one page of the matching secrets in the caller's account that the caller may describe.
    ///
    /// The work runs off the event loop, in steps, so that other calls can run in between.
    ///
    /// - Parameter cursor: The previous page's ``NameScan/nextCursor``; empty for the first page.
    package func search(_ query: NameQuery, from cursor: [UInt8]) throws(APIError) -> Reply<NameScan> {
        try waitUntilVisible().flatMap { _ throws(APIError) in
            try runToCompletion(Search(query: query, scan: NameScan(query, from: cursor)))
        }
    }

    private func runToCompletion(_ search: Search) throws(APIError) -> Reply<NameScan> {
        try offload(extraByteCount: search.byteCount) { try search.advanced(for: self) }.flatMap {
            search throws(APIError) in
            search.scan.isDone ? .now(search.scan) : try runToCompletion(search)
        }
    }
}

/// A name scan that applies a caller's permissions.
private struct Search: Sendable {
    private static let action = Action("secretsmanager:DescribeSecret")

    let query: NameQuery
    var scan: NameScan
    /// The cached ranges, with the allowed resource prefixes (`reach`) that they were computed for.
    var cachedRanges: (reach: Set<[UInt8]>, ranges: NameRanges)?

    var byteCount: Int { scan.byteCount + (cachedRanges?.ranges.prefixes.reduce(0) { $0 + $1.count + 48 } ?? 0) }

    /// Runs one step. The step is repeated if the caller's permissions change meanwhile, since it may have seen data
    /// that is newer than those permissions.
    func advanced(for call: Call) throws(APIError) -> Search {
        try call.services.authorizer.withStablePermissions(of: call) { permissions throws(APIError) in
            var search = self
            try call.store.runQuery { try search.step(in: $0, call, permissions) }
            return search
        }
    }

    private mutating func step(in store: StateStore, _ call: Call, _ permissions: CallerPermissions) throws {
        let allowedPrefixes =
            permissions.caller.kind == .root ? [[]] : permissions.policies.allowedResourcePrefixes(of: Self.action)
        let currentRanges =
            if let cachedRanges, cachedRanges.reach == allowedPrefixes { cachedRanges.ranges } else {
                try store.nameRanges(for: query, allowedPrefixes: allowedPrefixes)
            }
        cachedRanges = (allowedPrefixes, currentRanges)
        try scan.step(through: currentRanges, of: store) { secret in
            let attributes = call.services.identities.attributes(of: secret)
            let address = SecretAddress(
                key: SecretKey(account: secret.arn.account, name: secret.arn.name), suffix: secret.arn.suffix)
            let check = try AccessCheck(
                call, permissions, on: .secret(.local(address), id: attributes.arn, attributes: attributes)
            ) { _ in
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

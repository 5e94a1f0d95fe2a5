internal import Encodings
internal import Policies

/// One key's grants indexed by grantee, so that authorization examines only the grants that may apply to the caller.
struct GrantIndex: Sendable {
    struct Grantee: Sendable {
        /// A policy that allows the grantee. It decides whether a caller matches; the index only narrows the search.
        let policy: Policy
        /// Sorted by ID.
        let grants: [KeyGrant]
    }

    private struct Entry {
        /// Compiled when a caller first needs it.
        var policy: Policy?
        var grants: [KeyGrant] = []
    }

    /// Keyed by ``lookupName(of:)``, then by grantee.
    private var entries: [String: [String: Entry]] = [:]
    /// Maps each grant ID to its grantee.
    private var granteeByGrantID: [String: String] = [:]

    var count: Int { granteeByGrantID.count }

    mutating func insert(_ grant: KeyGrant) {
        remove(grant.id)
        granteeByGrantID[grant.id] = grant.grantee
        update(grant.grantee) { grants in
            grants.insert(grant, at: grants.firstIndex { $0.id > grant.id } ?? grants.count)
        }
    }

    mutating func remove(_ id: String) {
        guard let grantee = granteeByGrantID.removeValue(forKey: id) else { return }
        update(grantee) { grants in grants.removeAll { $0.id == id } }
    }

    mutating func grantees(for caller: Caller) throws -> [Grantee] {
        var matches: [Grantee] = []
        for name in [caller.identityID, caller.arn, caller.account].compactMap({ $0 }) {
            for (grantee, entry) in (entries[name] ?? [:]).sorted(by: { $0.key < $1.key }) {
                let policy = try entry.policy ?? Policy(allowing: grantee)
                if entry.policy == nil { entries[name]?[grantee]?.policy = policy }
                matches.append(Grantee(policy: policy, grants: entry.grants))
            }
        }
        return matches
    }

    private mutating func update(_ grantee: String, _ change: (inout [KeyGrant]) -> Void) {
        let name = Self.lookupName(of: grantee)
        change(&entries[name, default: [:]][grantee, default: Entry()].grants)
        if entries[name]?[grantee]?.grants.isEmpty == true { entries[name]?[grantee] = nil }
        if entries[name]?.isEmpty == true { entries[name] = nil }
    }

    /// The index key for a grantee. A unique ID or a session ARN matches only callers with exactly that name. Any other
    /// ARN may match any caller in its account, so it is indexed by account.
    private static func lookupName(of grantee: String) -> String {
        if let arn = ARN(grantee), arn.service != "sts" { arn.account } else { grantee }
    }
}

package import API
package import Identities
internal import JSON
internal import State

/// Tells a person their own teams, grants and approved requests.
enum DescribeOwnAccess: RequestOperation {
    static let name = "DescribeOwnAccess"
    static let cost = CostClass.query

    struct Input: InputStructure {
        init(reading members: inout Members) {}
    }

    static func run(_ input: Input, as caller: RequestCaller) throws(APIError) -> Reply<ClosureOutput> {
        guard let identity = caller.identity else { return .now(ClosureOutput { _ in }) }
        let call = caller.call
        return try call.offload {
            let access = try OwnAccess(caller, try call.services.authorizer.permissions(of: call))
            let grants = (access.standing + caller.requestable).sorted {
                ($0.pattern, $0.right, $0.grantee.name) < ($1.pattern, $1.right, $1.grantee.name)
            }
            let identities = try call.services.identities.currentAccount(call.account)?.identities
            let hasGrant = identities?.hasGrant(for: identity, at: call.epochSeconds) == true
            let isApprover = (identities?.allGrants ?? []).contains {
                $0.issuer == identity.issuer && !$0.hasExpired(at: call.epochSeconds)
                    && $0.approval?.allApprovers.contains(where: identity.matches) == true
            }
            let notes = [
                isApprover ? "You are an approver of requests." : nil,
                identity.email == nil && !caller.addresses.isEmpty
                    ? "Your provider has not verified your address, so grants to that address do not count." : nil,
                hasGrant && caller.areGrantsIgnored ? AccessGrant.restrictedRoleNote : nil,
                grants.allSatisfy(caller.hasSecondFactor)
                    ? nil : "Grants that require a second factor do not count in this session. Sign in again with one.",
            ]
            return ClosureOutput { json in
                json.array("Teams", identity.teams.sorted()) { $0.string($1) }
                json.member("Grants", objects: grants.map(GrantOutput.init))
                json.member("Approvals", objects: access.approvals.map(caller.output))
                json.array("Notes", notes.compactMap(\.self)) { $0.string($1) }
            }
        }
    }
}

/// What a person's grants give them now, and what is left to request.
package struct OwnAccess: Sendable {
    /// The unexpired grants that need no approval.
    let standing: [AccessGrant]
    /// The approved requests that are in effect.
    let approvals: [AccessRequestRecord]
    private let caller: RequestCaller

    package init(_ caller: RequestCaller, _ permissions: CallerPermissions) throws(APIError) {
        let call = caller.call
        let active = (permissions.grants?.active ?? []).filter { !$0.grant.hasExpired(at: call.epochSeconds) }
        self.caller = caller
        standing = active.filter { $0.requestID == nil }.map(\.grant)
        approvals = try call.store.runQuery { store in
            try active.compactMap(\.requestID).compactMap { try store.accessRequests.record($0, in: call.account) }
        }.map(caller.current).filter(\.isOpen)
    }

    /// Whether a grant or an approval lets the person see every name of the pattern, unless a policy hides it.
    package func showsNames(of pattern: SecretPattern) -> Bool {
        canRead(pattern) || isCovered(pattern, by: caller.requestable.filter(\.showsNames))
    }

    /// Returns the patterns with which the person can request names under the prefix. They follow from the grants
    /// alone, and so reveal nothing about what exists.
    package func requestablePatterns(under prefix: String) -> [String] {
        guard !prefix.contains(where: "*?$".contains), let wanted = try? SecretPattern(prefix + "*"), !canRead(wanted)
        else { return [] }
        if caller.requestable.contains(where: { $0.covers(.read, on: wanted) }) { return [wanted.text] }
        return Set(caller.requestable.filter { $0.overlaps(wanted.text) }.map(\.pattern)).sorted()
            .filter { (try? SecretPattern($0)).map(isApproved) == false }
    }

    private func canRead(_ pattern: SecretPattern) -> Bool { isApproved(pattern) || isCovered(pattern, by: standing) }

    private func isApproved(_ pattern: SecretPattern) -> Bool {
        approvals.contains { $0.right == .admin || (try? SecretPattern($0.pattern))?.contains(pattern) == true }
    }

    private func isCovered(_ pattern: SecretPattern, by grants: [AccessGrant]) -> Bool {
        grants.contains { caller.hasSecondFactor(for: $0) && $0.covers(.read, on: pattern) }
    }
}

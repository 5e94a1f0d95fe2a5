internal import AccessGrants
internal import Explain
internal import Identities

/// What a plan does to approvals and second factors.
extension GrantPlan {
    /// Bounds the work on patterns. A safeguard that more new grants may overlap counts as lost.
    private static let comparedGrantCountMax = 100

    /// The blockers of a run without `--prune`: one for each grant that loses its approval or second factor, or makes
    /// way for a grant that gives some of the same without it.
    var lostSafeguards: [String] {
        let writes = (withdrawals + changes).filter { $0.item?.kind.isForPeople == true && !$0.changesOnlyOwners }
        let (old, new) = (writes.compactMap(\.old?.item), writes.compactMap(\.new?.item))
        func byKey(_ grants: [DeclaredGrant]) -> [[UInt8]: DeclaredGrant] {
            Dictionary(grants.map { ($0.key, $0) }) { first, _ in first }
        }
        let (oldByKey, newByKey) = (byKey(old), byKey(new))
        let added = PrefixIndex(entries: new.filter { oldByKey[$0.key] == nil }.map { ($0.indexPrefix, $0) })
        return old.filter { $0.approval != nil || $0.requireMfa == true }.compactMap { grant in
            let loss = "\(grant.label) loses its approval or second factor"
            let advice = "if you intend that, add --prune"
            if let changed = newByKey[grant.key] {
                return changed.dropsSafeguard(of: grant) ? "\(loss); \(advice)" : nil
            }
            let laxer = added.values(overlapping: grant.indexPrefix).filter { $0.dropsSafeguard(of: grant) }
            let replacement = laxer.first {
                laxer.count > Self.comparedGrantCountMax || (try? $0.access.restores(grant.access, beyond: [])) != false
            }
            return replacement.map { "\(loss), since \($0.label) replaces it; \(advice)" }
        }
    }

    /// Sets ``bypasses``, and adds a problem for each approval that the account's final state newly defeats.
    mutating func checkApprovals(from old: AccountIdentities, to new: AccountIdentities, issuer: String?, at now: Int64)
    {
        do {
            let found = try ApprovalCheck.bypasses(from: old, to: new, issuer: issuer, at: now)
            bypasses = OtherRights.shortened(found.filter { !$0.isRefused }.map(\.sentence))
            remarks.problems += OtherRights.shortened(found.filter(\.isRefused).map(\.sentence)).map {
                .init(message: "\($0); change or remove one of the two")
            }
        } catch { remarks.problems.append(.init(message: "\(error)")) }
    }

    /// Whether the plan comes from a node of release 0.13.0, and may defeat an approval.
    var lacksApprovalCheck: Bool {
        bypasses == nil && changes.contains { $0.new?.item.kind.isForPeople == true && !$0.changesOnlyOwners }
    }

    /// Makes up for that node's missing check, among the grants to teams and people.
    ///
    /// - Parameter present: The node's export.
    mutating func checkApprovals(among present: [DeclaredGrant]) throws {
        var old = AccountIdentities(account: "000000000000", partition: "aws")
        for grant in present where grant.kind.isForPeople { _ = try old.putGrant(grant.accessGrant, roleID: "", at: 0) }
        var new = old
        for change in withdrawals + changes where change.item?.kind.isForPeople == true {
            if let grant = change.old?.item { new.removeGrant(matching: try grant.accessGrant) }
            if let grant = change.new?.item { _ = try new.putGrant(grant.accessGrant, roleID: "", at: 0) }
        }
        checkApprovals(from: old, to: new, issuer: nil, at: 0)
    }
}

extension DeclaredGrant {
    /// The grantee, and the pattern's text before its first wildcard or variable.
    fileprivate var indexPrefix: [UInt8] {
        Array("\(kind.rawValue) \(name)".utf8) + [0xFF] + pattern.utf8.prefix { !"*?$".utf8.contains($0) }
    }

    /// A normalized grant to people, as the account stores it.
    fileprivate var accessGrant: AccessGrant {
        get throws {
            var grant = AccessGrant(
                id: String(decoding: key, as: UTF8.self), issuer: issuer ?? "",
                grantee: .init(kind: kind == .team ? .team : .person, name: name), right: right,
                pattern: try SecretPattern(pattern))
            grant.requiresSecondFactor = requireMfa == true
            grant.approval = approvalTerms
            return grant
        }
    }
}

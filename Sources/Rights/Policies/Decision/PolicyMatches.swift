/// The statements that match one request, for each kind of policy.
struct PolicyMatches {
    let identity: StatementMatches
    /// Nil if the caller has no boundary. Likewise, `session` is nil without session policies.
    let boundary: StatementMatches?
    let session: StatementMatches?
    let resource: StatementMatches

    /// Whether a permissions boundary or session policy exists and does not allow the request.
    var isCallerLimited: Bool { withholdsAllow(boundary) || withholdsAllow(session) }

    /// Returns the kind of policy that must allow the request but does not, or nil if it is allowed. Ignores Deny
    /// statements.
    ///
    /// The checks run in AWS's order, since AWS reports the first missing Allow.
    ///
    /// - Parameter requiresDelegation: Whether the resource's policy must delegate the decision to its account (iam.md
    ///   section 4, step 4).
    func missingAllow(for request: AccessRequest, requiresDelegation: Bool) -> PolicyKind? {
        let caller = request.caller
        let match = resource.grant?.match
        /// Whether the resource's policy grants access to the caller itself, not just to its account.
        let grantsCallerDirectly = match.map { $0 > .account } ?? false
        switch caller.kind {
        case .service, .webIdentity, .anonymous: return grantsCallerDirectly ? nil : .resource
        case .root, .identity, .roleSession, .federatedUser: break
        }

        let isSameAccount = caller.account.isSame(as: request.resource.account)
        if !(isSameAccount && grantsCallerDirectly) {
            guard caller.kind == .root || identity.grant != nil else { return .identity }
            if match == nil, requiresDelegation || !isSameAccount { return .resource }
        }
        // Within an account, boundaries and session policies do not restrict what a resource policy grants directly to
        // the caller (iam.md section 4, steps 3 and 6).
        let exemptingMatch = isSameAccount ? match : nil
        if withholdsAllow(boundary), exemptingMatch != .everyone, exemptingMatch != .caller {
            return .permissionsBoundary
        }
        if withholdsAllow(session), exemptingMatch != .caller { return .session }
        return nil
    }

    private func withholdsAllow(_ matches: StatementMatches?) -> Bool { matches.map { $0.grant == nil } ?? false }
}

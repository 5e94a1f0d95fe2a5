package import Policies

extension CallerPermissions {
    /// Returns the permissions that the caller would have with more identity policies. Every Deny, the permissions
    /// boundary and the session policies still apply.
    package func adding(_ identityPolicies: [Policy]) -> CallerPermissions {
        var extended = policies
        extended.identity = PolicySet(policies.identity.policies + identityPolicies)
        return CallerPermissions(
            caller: caller, policies: extended, tags: tags, arn: arn, basis: basis,
            sourceAccountBasis: sourceAccountBasis, person: person)
    }
}

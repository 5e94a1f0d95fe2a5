package import API
package import Identities
internal import Policies

/// A ``Component`` that may refuse a role's new trust policy, for a rule that IAM does not know.
package protocol TrustPolicyCheck: Component {
    func check(from before: AccountIdentities, to after: AccountIdentities, _ call: Call) throws(IdentityFailure)
}

extension Call {
    func updateTrustPolicy(_ document: String, ofRole name: String, in iam: inout AccountIdentities)
        throws(IdentityFailure)
    {
        let before = iam
        try iam.updateTrustPolicy(document, ofRole: name)
        guard iam.roleAndTrustPolicy(ofRole: name)?.policy.signInPolicy != nil else { return }
        for component in services.state.components(of: (any TrustPolicyCheck).self) {
            try component.check(from: before, to: iam, self)
        }
    }
}

package import API
internal import Policies
internal import State

extension Call {
    /// Authorizes the call again with `conclave:RemovesProtection`, if it changes a `Type` that may decide who reads
    /// the secret. The call's permit covers the present type and the policies.
    ///
    /// - Parameter condition: Returns the values of the condition keys that come from the input.
    package func authorizeTypeChange(to type: String, condition: @escaping ConditionValues) throws(APIError) {
        guard let secret = resource.as(SecretResource.self)?.attributes, secret.type != type else { return }
        let sessionPolicies = try services.authorizer.permissions(of: self).policies.session?.policies ?? []
        let owner = try services.identities.currentAccount(secret.account)
        // A secret's own policy may share it with another account, whose policies may test the type.
        guard
            secret.policy != nil || owner?.testsSecretType != false
                || TagRestrictions(in: sessionPolicies).testsSecretType
        else { return }
        let check = try services.authorizer.check(resource, self) {
            $0 == .known(.removesProtection) ? .flag(true) : condition($0)
        }
        guard let refusal = try check.refusal(of: Action(endpoint.action)) else { return }
        throw APIError(
            .accessDenied,
            "\(refusal). The call would change the Type, which may decide who reads this secret "
                + "(conclave:RemovesProtection); leave it out, or ask an administrator.")
    }
}

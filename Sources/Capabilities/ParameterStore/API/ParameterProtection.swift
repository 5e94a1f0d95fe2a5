internal import API
internal import Access
internal import KMS
internal import Policies
internal import State
internal import Synchronization

// A parameter is protected if its KMS key or its tags limit who may read it. Later versions inherit both, so a writer
// who removed them would expose the values that others store. Policies see such calls as `conclave:RemovesProtection`.

extension ParameterRecord {
    var hasCustomerKey: Bool { currentVersion.value.generation != nil }

    /// The default key is no protection, since it needs no permission. Tags also protect the parameter's replicas.
    ///
    /// - Parameter sessionPolicies: Those of the caller, which the account does not store.
    func isProtected(in account: IdentityCache.Account, _ store: StateStore, sessionPolicies: [Policy] = []) throws
        -> Bool
    {
        if hasCustomerKey { return true }
        guard !tags.isEmpty, let name = ResourceName(arn: id.arn(in: store.scope)) else { return false }
        let reads: [Action] = [.getParameter, .getParameters, .getParametersByPath, .getParameterHistory]
        let session = TagRestrictions(in: sessionPolicies)
        let names = try [name] + store.parameters.replicaRegions(of: self).map(name.inRegion)
        return names.contains { name in
            account.restricts(reads, on: name, byTags: tags.condition(ofParameter:))
                || session.restricts(reads, on: name, tags: tags.condition(ofParameter:))
        }
    }
}

extension Call {
    func isProtected(_ record: ParameterRecord) throws(APIError) -> Bool {
        guard let owner = try services.identities.currentAccount(account) else { throw .unrecognizedClient }
        let sessionPolicies = try services.authorizer.permissions(of: self).policies.session?.policies ?? []
        return try store.runQuery { try record.isProtected(in: owner, $0, sessionPolicies: sessionPolicies) }
    }

    /// Whether a write takes the parameter off its KMS key, or makes a protected parameter expire sooner.
    func removesProtection(of record: ParameterRecord, by request: PutRequest, _ settings: ParameterSettings)
        throws(APIError) -> Bool
    {
        if settings.keyID != record.currentVersion.settings.keyID,
            let versionKey = record.currentVersion.value.generation?.key
        {
            // If the parameter's alias has moved, its new target is the key that protects the next version.
            let presentKey = try customerKey(of: record.currentVersion.settings) ?? versionKey
            if try customerKey(of: settings) != presentKey { return true }
        }
        guard let expiration = request.policies?.expiration else { return false }
        if let previous = record.currentVersion.policies.expiration, previous <= expiration { return false }
        return try isProtected(record)
    }

    private func customerKey(of settings: ParameterSettings) throws(APIError) -> KeyID? {
        guard let text = settings.keyID, let name = try parameterKey(named: text) else { return nil }
        return try services.keys.key(name)?.id
    }

    /// Whether the call may remove the protection of all its parameters, whichever tags they have.
    func mayRemoveAnyProtection() throws(APIError) -> Bool {
        if principal.isSignedWithRootKey { return true }
        for id in parameterIDs {
            let resource = ParameterResource([id], removesProtection: true)
            guard try services.authorizer.check(.capability(resource), self).isAllowed(Action(endpoint.action)),
                !resource.didPolicyReadTags.load(ordering: .relaxed)
            else { return false }
        }
        return true
    }

    /// Authorizes the call again, now as one that removes the parameter's protection.
    func authorizeRemovingProtection(of record: ParameterRecord, condition: @escaping ConditionValues = { _ in nil })
        throws(APIError)
    {
        let resource = ParameterResource([record.id], tags: record.tags, removesProtection: true)
        let check = try services.authorizer.check(.capability(resource), self, condition: condition)
        let action = Action(endpoint.action)
        guard let refusal = try check.refusal(of: action) else { return }
        let protection = "the \(record.hasCustomerKey ? "KMS key" : "tag") that limits who may read"
        // An added policy overrides no Deny, permissions boundary or session policy.
        guard Action.deletions.contains(action), refusal.contains("because no identity-based policy allows") else {
            throw APIError(
                .accessDenied,
                "\(refusal). The call would remove \(protection) this parameter (conclave:RemovesProtection); "
                    + "change only the value, or ask an administrator.")
        }
        let policy =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","#
            + #""Action":["ssm:DeleteParameter","ssm:DeleteParameters"],"#
            + #""Resource":"\#(record.id.arn(in: store.scope))"}}"#
        let holder =
            principal.arn.contains(":assumed-role/conclave-people/")
            ? "a separate role that you then sign in to (conclave sign-in grant --group GROUP --role ROLE)"
            : principal.isRoleSession ? "your role" : "the user"
        // The policy is a managed one, since a user's grants may already fill the quota of inline policies.
        throw APIError(
            .accessDenied,
            "\(refusal). A --write grant cannot delete this parameter (conclave:RemovesProtection), since creating it "
                + "again would drop \(protection) it. Ask an administrator to delete it, or to attach this as a "
                + "managed policy to \(holder): \(policy)")
    }
}

extension [ParameterPolicy] {
    /// When these policies delete their parameter.
    var expiration: Timestamp? {
        compactMap { if case .expiration(let time) = $0.rule { time } else { nil } }.min()
    }
}

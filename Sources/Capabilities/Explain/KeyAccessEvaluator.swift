internal import API
internal import Access
internal import IAM
internal import KMS
internal import Keyring
internal import Operator
internal import Policies
internal import Secrets
internal import State

/// Evaluates the part of an access query that depends on a KMS key: its policy, its grants and its state.
struct KeyAccessEvaluator {
    /// Prefixes of the actions that require an enabled key.
    private static let cryptoActionPrefixes = ["kms:Encrypt", "kms:Decrypt", "kms:ReEncrypt", "kms:GenerateDataKey"]
    static let withheldReason = "This standby replica has no usable counterpart of its primary's KMS key."
    private static let withheldAdvice = "Fix the cause that 'conclave status' shows in the primary's region."

    let caller: QueriedCaller
    let permissions: CallerPermissions
    let contextOverrides: [ConditionKey: ContextValue]
    let services: Services
    /// For a key outside this account, the answer reveals only what a real call would. Nil for no restriction.
    let onlyAccount: AccountID?
    /// The primary's region if the call is on a standby replica.
    let primaryRegion: String?

    /// Evaluates a direct KMS call, or with `kms:ViaService` one that a service makes for the caller.
    func answer(_ action: Action, on key: LoadedKey, alias: String?) throws -> AccessAnswer {
        var pairs: [Tag] = []
        for case (.other(let name), .text(let value)) in contextOverrides where name.hasPrefix(KeyUse.contextPrefix) {
            pairs.append(Tag(key: TagKey(String(name.dropFirst(KeyUse.contextPrefix.count))), value: value))
        }
        let hasContext = !pairs.isEmpty || Self.cryptoActionPrefixes.contains(where: action.name.hasPrefix)
        let context = EncryptionContext(pairs)
        let restriction =
            [.decrypt, .reEncryptFrom].contains(action)
            ? try services.replicaRestriction(on: nil, context: context, under: key) : nil
        var use = KeyUse(context: hasContext ? context : nil, alias: alias)
        if ["kms:Sign", "kms:Verify", "kms:GenerateMac", "kms:VerifyMac"].contains(action.name) {
            use.assumeOnlyAlgorithm(of: key.record.spec)
        }
        if case .text(let host)? = contextOverrides[ConditionKey("kms:ViaService")] {
            let via = KeyUse.ViaService(String(host.prefix { $0 != "." }), in: services.scope.region) { context }
            use = KeyUse(through: via, alias: alias)
            // Secrets Manager encrypts only for a caller who may also decrypt.
            if action == .generateDataKey, host.hasPrefix("secretsmanager.") {
                let encryption = try self.answer(action, on: key, use)
                let decryption = try self.answer(.decrypt, on: key, use)
                return encryption.allowed && !decryption.allowed
                    ? decryption : encryption.addingKeySteps(decryption.steps)
            }
        }
        use.primaryKeys = restriction?.primaryKeys
        let answer = try answer(action, on: key, use)
        guard answer.allowed, restriction?.isWithheld == true else { return answer }
        return answer.refused(ReplicaRestriction.withheldReason, Self.withheldAdvice)
    }

    /// Checks the KMS key for a call on a secret's value, after the caller's and the secret's policies have allowed the
    /// call.
    func answer(_ allowedAnswer: AccessAnswer, onValueAt address: SecretAddress, isRead: Bool) throws -> AccessAnswer {
        let store = services.state.store
        guard
            let record = try store.secrets.record(
                at: address, withDeprecated: contextOverrides[.known(.versionID)] != nil)
        else { return allowedAnswer }
        if isRead, record.areValuesWithheld { return allowedAnswer.refused(Self.withheldReason, Self.withheldAdvice) }
        let version = isRead ? requestedVersion(of: record) : nil
        var name = record.hasOwnKey ? try KeyName(record.kmsKeyID ?? "", for: record.account, in: store.scope) : nil
        if let version { name = try store.secrets.keyID(of: version).map { .key($0) } }
        guard let name else { return answerForDefaultKey(allowedAnswer, record) }
        guard let key = try services.keys.key(name) else {
            return allowedAnswer.refused(
                "The secret's KMS key is gone: \(name.notFound(in: store.scope))",
                "Give the secret another key, and a new value.")
        }
        let use = KeyUse(
            secret: store.secrets.arn(of: record), version: version?.id ?? .random(), alias: name.aliasName,
            primaryKeys: try services.primaryKeys(matching: key, in: primaryRegion, named: record.kmsKeyID))
        return try answer(
            allowedAnswer, needing: isRead ? [.decrypt] : [.generateDataKey, .decrypt], on: key, use,
            keyLabel: "the secret's key")
    }

    private func requestedVersion(of record: SecretRecord) -> SecretVersion? {
        if case .text(let id)? = contextOverrides[.known(.versionID)] {
            return record.versions.first { $0.id.rawValue == id }
        }
        guard case .text(let label)? = contextOverrides[.known(.versionStage)] else {
            return record.version(labelled: .current)
        }
        return record.versions.first { $0.labels.contains { $0.rawValue == label } }
    }

    /// Checks the KMS key for an allowed call to another service that uses the key on the caller's behalf.
    func answer(
        _ allowedAnswer: AccessAnswer, using requiredKey: ResourceAccessDetails.EncryptionKey, through service: String
    ) throws
        -> AccessAnswer
    {
        let name = try KeyName(requiredKey.name, for: permissions.basis.account, in: services.scope)
        guard let key = try services.keys.key(name) else {
            return allowedAnswer.refused(
                "It needs \(requiredKey.displayName), which is gone: \(name.notFound(in: services.scope))",
                "Write a value under another key.")
        }
        let via = KeyUse.ViaService(service, in: services.scope.region) { [pairs = requiredKey.encryptionContext] in
            EncryptionContext(pairs)
        }
        var use = KeyUse(through: via, alias: name.aliasName)
        if primaryRegion != nil {
            let context = EncryptionContext(requiredKey.encryptionContext)
            use.primaryKeys = try services.replicaRestriction(on: nil, context: context, under: key)?.primaryKeys
        }
        return try answer(allowedAnswer, needing: [requiredKey.action], on: key, use, keyLabel: requiredKey.displayName)
    }

    private func answer(
        _ allowedAnswer: AccessAnswer, needing actions: [Action], on key: LoadedKey, _ use: KeyUse, keyLabel: String
    ) throws -> AccessAnswer {
        var combinedAnswer = allowedAnswer
        var refusal: AccessAnswer?
        for action in actions {
            var keyAnswer = try answer(action, on: key, use)
            if let onlyAccount, key.id.account != onlyAccount {
                keyAnswer.statements = []
                keyAnswer.decidedBy = nil
                keyAnswer.notes = []
                keyAnswer.missingContext = []
                keyAnswer.reason = keyAnswer.allowed ? "That is allowed." : "That is refused."
                let step =
                    "Both the caller's policies and the key's must allow it; the key's account can see the key's."
                keyAnswer.changes = keyAnswer.allowed ? [] : [Advice(step)]
            }
            keyAnswer.reason = "It needs \(action.name) on \(keyLabel), \(key.arn). \(keyAnswer.reason)"
            keyAnswer.action = allowedAnswer.action
            keyAnswer.resource = allowedAnswer.resource
            // The advice may follow a reason that does not name the key.
            for index in keyAnswer.changes.indices {
                keyAnswer.changes[index].text.replace(
                    QueriedResource(key).policyLabel, with: "the policy of the key \(key.arn)")
            }
            if !keyAnswer.allowed { refusal = refusal?.addingKeySteps(keyAnswer.steps) ?? keyAnswer }
            combinedAnswer.notes.append(keyAnswer.reason)
        }
        if let refusal { return refusal }
        guard use.primaryKeys?.areUnusable == true else { return combinedAnswer }
        return allowedAnswer.refused("The KMS key of this standby replica's primary is unusable.", Self.withheldAdvice)
    }

    private func answerForDefaultKey(_ allowedAnswer: AccessAnswer, _ record: SecretRecord) -> AccessAnswer {
        guard record.account != permissions.basis.account, !record.sharesDefaultKey else { return allowedAnswer }
        return allowedAnswer.refused(
            "The secret belongs to another account and has no KMS key of its own, and values under the default key are never shared.",
            "In the secret's account, make a KMS key whose policy lets the other account in, and give it to the secret: "
                + AWSCommand.text(
                    "secretsmanager", "update-secret", "--secret-id", allowedAnswer.resource, "--kms-key-id", "KEY"))
    }

    private func answer(_ action: Action, on key: LoadedKey, _ use: KeyUse) throws -> AccessAnswer {
        var check = KeyCheck(caller, permissions, key, use)
        // A replica's context comes from `use`, so that it can be translated for the primary's region.
        check.conditionOverrides = contextOverrides.filter { key, value in
            use.primaryKeys == nil && caller.failover == nil || use.value(key) != value
        }
        let verdict = try check.decide(action)
        let primaryCheck = try check.primaryDenial(of: action)?.check
        check = try primaryCheck ?? check.failoverDenial(of: action)?.check ?? check
        let resource =
            primaryCheck == nil
            ? QueriedResource(key) : QueriedResource(key, asPrimaryKey: check.name, policy: check.policy)
        let conditionValue = { [check] (conditionKey: ConditionKey) in try? check.value(conditionKey) }
        let request = AccessRequest(caller: permissions.caller, action: action, resource: check.name)
        let explanation = permissions.policies.explain(
            request, resourcePolicy: resource.policy, context: conditionValue)
        let explainer = DecisionExplainer(
            caller: caller, action: action, resource: resource, explanation: explanation,
            callerARN: permissions.arn,
            conditionValue: conditionValue)
        var answer = AccessAnswer(
            decision: AccessAnswer.Decision(verdict.decision), principal: caller.principal.arn, action: action.name,
            resource: key.arn,
            reason: explainer.reason, decidedBy: explainer.decidedBy, changes: explainer.suggestedChanges,
            statements: explanation.statements.map(explainer.statement))
        if primaryCheck != nil {
            answer.reason =
                "The primary's key, \(resource.text), also decides for this standby replica. \(answer.reason)"
            if check.policy == nil { answer = answer.keepingOnlyExclusions }
            var localUse = use
            localUse.primaryKeys = nil
            return answer.addingSteps(try self.answer(action, on: key, localUse).steps)
        } else if check.isWaitingForPrimaryKey {
            return answer.refused(
                "The primary's region has not reported its key with the same alias, which may refuse the caller.",
                "Give both keys the same alias, and wait a few seconds while the regions are connected.")
        } else if let grant = verdict.grant {
            answer.reason = "The grant \(grant.id) allows it, and nothing forbids it."
            answer.changes = []
        } else if !verdict.isAllowed, Authorizer.isLockoutExemption(action, of: caller.principal, to: key) {
            answer.decision = .allowed
            answer.decidedBy = nil
            answer.changes = []
            answer.reason = "The root of an account can always read and replace the policies of its keys."
        } else if key.id.account != permissions.basis.account, !action.isAllowedCrossAccount {
            return answer.refused(
                "Only the key's own account can do this.", "Call as somebody of the account \(key.id.account).")
        }
        let operation = String(action.name.dropFirst("kms:".count))
        guard let usage = KeyUsage(requiredBy: operation),
            let failure = key.record.failure(for: usage, operation: operation, in: services.scope)
        else { return answer }
        guard key.record.spec.usage == usage else {
            let step = "Use a key whose usage is \(usage.rawValue)."
            return answer.allowed ? answer.refused("The key \(failure)", step) : answer.addingSteps([Advice(step)])
        }
        let remedy = key.record.state == .disabled ? "Enable it" : "Cancel its deletion, then enable it"
        let step = "\(remedy): " + AWSCommand.text("kms", "enable-key", "--key-id", key.arn)
        return answer.allowed ? answer.refused("The key \(failure)", step) : answer.addingSteps([Advice(step)])
    }
}

extension AccessAnswer {
    /// Returns a copy that is refused for a reason other than a policy.
    func refused(_ reason: String, _ change: String) -> AccessAnswer {
        var answer = self
        answer.decision = .implicitDeny
        answer.reason = reason
        answer.decidedBy = nil
        answer.changes = [Advice(change)]
        return answer
    }
}

internal import API
internal import Access
internal import IAM
internal import KMS
internal import Keyring
internal import Operator
internal import Policies
internal import Secrets
internal import State

/// The part of an ``AccessQuestion`` that a KMS key answers: by its policy, its grants and its state.
struct KeyQuestion {
    /// What needs a key that is enabled.
    private static let uses = ["kms:Encrypt", "kms:Decrypt", "kms:ReEncrypt", "kms:GenerateDataKey"]

    let caller: AskedCaller
    let rights: CallerRights
    let given: [ConditionKey: ContextValue]
    let services: Services
    /// Of a key in another account the answer tells only what a call would tell. Nil for no such limit.
    let onlyAccount: AccountID?

    /// About a call of KMS.
    func answer(_ action: Action, on key: LoadedKey, alias: String?) throws -> AccessAnswer {
        var pairs: [Tag] = []
        for case (.other(let name), .text(let value)) in given where name.hasPrefix(KeyUse.contextPrefix) {
            pairs.append(Tag(key: TagKey(String(name.dropFirst(KeyUse.contextPrefix.count))), value: value))
        }
        let hasContext = !pairs.isEmpty || Self.uses.contains(where: action.name.hasPrefix)
        return try answer(action, on: key, KeyUse(context: hasContext ? EncryptionContext(pairs) : nil, alias: alias))
    }

    /// What becomes of a call on a secret's value that the policies of caller and secret allow.
    func answer(_ allowed: AccessAnswer, onValueAt address: SecretAddress, isRead: Bool) throws -> AccessAnswer {
        let store = services.state.store
        guard let record = try store.record(at: address) else { return allowed }
        let version = isRead ? record.version(labelled: .current) : nil
        var name = record.hasOwnKey ? try KeyName(record.kmsKeyID ?? "", for: record.account, in: store.scope) : nil
        if let version { name = try store.keyID(of: version).map { .key($0) } }
        guard let name else { return underDefaultKey(allowed, record) }
        guard let key = try services.keys.key(name) else {
            return allowed.refused("The secret's KMS key is gone: \(name.notFound(in: store.scope))", "Give the secret another key, and a new value.")
        }
        let use = KeyUse(secret: store.arn(of: record), version: version?.id ?? .random(), alias: name.aliasName)
        return try answer(allowed, needing: isRead ? [.decrypt] : [.generateDataKey, .decrypt], on: key, use, words: "the secret's key")
    }

    /// The same for a call of another service, which uses a key in the caller's name.
    func answer(_ allowed: AccessAnswer, using needed: GuidedResource.Key, through service: String) throws -> AccessAnswer {
        let name = try KeyName(needed.name, for: rights.basis.account, in: services.scope)
        guard let key = try services.keys.key(name) else {
            return allowed.refused(
                "It needs \(needed.words), which is gone: \(name.notFound(in: services.scope))", "Write a value under another key.")
        }
        let via = KeyUse.Via(service, in: services.scope.region) { [pairs = needed.context] in EncryptionContext(pairs) }
        return try answer(allowed, needing: [needed.action], on: key, KeyUse(through: via, alias: name.aliasName), words: needed.words)
    }

    private func answer(_ allowed: AccessAnswer, needing actions: [Action], on key: LoadedKey, _ use: KeyUse, words: String) throws -> AccessAnswer {
        var whole = allowed
        for action in actions {
            var part = try answer(action, on: key, use)
            if let onlyAccount, key.id.account != onlyAccount {
                (part.statements, part.decidedBy, part.notes, part.missingContext) = ([], nil, [], [])
                part.reason = part.allowed ? "That is allowed." : "That is refused."
                part.changes = part.allowed ? [] : ["Both the caller's policies and the key's must allow it; the key's account can see the key's."]
            }
            part.reason = "It needs \(action.name) on \(words), \(key.arn). \(part.reason)"
            (part.action, part.resource) = (allowed.action, allowed.resource)
            guard part.allowed else { return part }
            whole.notes.append(part.reason)
        }
        return whole
    }

    private func underDefaultKey(_ allowed: AccessAnswer, _ record: SecretRecord) -> AccessAnswer {
        guard record.account != rights.basis.account, !record.sharesDefaultKey else { return allowed }
        return allowed.refused(
            "The secret belongs to another account and has no KMS key of its own, and values under the default key are never shared.",
            "In the secret's account, make a KMS key whose policy lets the other account in, and give it to the secret: "
                + AWSCommand.text("secretsmanager", "update-secret", "--secret-id", allowed.resource, "--kms-key-id", "KEY"))
    }

    private func answer(_ action: Action, on key: LoadedKey, _ use: KeyUse) throws -> AccessAnswer {
        var check = KeyCheck(caller, rights, key, use)
        check.assumed = given
        let verdict = try check.decide(action)
        let value = { [check] (asked: ConditionKey) in try? check.value(asked) }
        let request = AccessRequest(caller: rights.caller, action: action, resource: key.name)
        let explanation = rights.policies.explain(request, resourcePolicy: key.policy, context: value)
        let words = AccessWords(
            caller: caller, action: action, resource: AskedResource(key), explanation: explanation, arn: rights.arn, value: value)
        var answer = AccessAnswer(
            decision: AccessAnswer.Decision(verdict.decision), principal: caller.principal.arn, action: action.name, resource: key.arn,
            reason: words.reason, decidedBy: words.decidedBy, changes: words.changes, statements: explanation.statements.map(words.statement))
        if let grant = verdict.grant {
            (answer.reason, answer.changes) = ("The grant \(grant.id) allows it, and nothing forbids it.", [])
        } else if !verdict.isAllowed, Authorizer.isLockoutExemption(action, of: caller.principal, to: key) {
            (answer.decision, answer.decidedBy, answer.changes) = (.allowed, nil, [])
            answer.reason = "The root of an account can always read and replace the policies of its keys."
        } else if key.id.account != rights.basis.account, !action.crossesAccounts {
            return answer.refused("Only the key's own account can do this.", "Call as somebody of the account \(key.id.account).")
        }
        guard answer.allowed, let failure = key.failure, Self.uses.contains(where: action.name.hasPrefix) else { return answer }
        let first = key.record.state == .disabled ? "Enable it" : "Cancel its deletion, then enable it"
        return answer.refused("The key \(failure)", "\(first): " + AWSCommand.text("kms", "enable-key", "--key-id", key.arn))
    }
}

extension AccessAnswer {
    /// The same, for a reason that is no policy's.
    func refused(_ reason: String, _ change: String) -> AccessAnswer {
        var answer = self
        (answer.decision, answer.reason, answer.decidedBy, answer.changes) = (.implicitDeny, reason, nil, [change])
        return answer
    }
}

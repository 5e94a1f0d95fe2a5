package import API
package import Access
internal import AuditRecords
internal import KMS
internal import Keyring
package import Policies
package import State

extension Resource {
    /// A secret, and its name or ARN as the caller wrote it.
    ///
    /// - Parameter facts: Of a secret that has been looked up and is there.
    package static func secret(_ target: SecretTarget, id: String, facts: SecretFacts? = nil) -> Resource {
        .other(SecretResource(target, id: id, facts: facts))
    }

    /// A secret that is to be, by its name.
    package static func newSecret(_ name: String) -> Resource { .other(NewSecretResource(name)) }
}

extension Service {
    /// The ``Service/components`` of a service that touches secrets.
    package static let secretComponents: [any Component.Type] = [AccessRecorder.self, KeyDirectory.self, SecretPolicyPresence.self]
}

extension Call {
    /// What the call touches, if that is a secret.
    var secret: SecretTarget {
        guard let secret = resource.as(SecretResource.self) else { preconditionFailure("the call touches the secret that its input names") }
        return secret.target
    }

    /// Decides about a secret that was looked for.
    ///
    /// - Returns: The secret as it was found.
    @discardableResult
    func decide(
        about found: SecretProtection?, at address: SecretAddress, id: String, by require: (Resource) throws(APIError) -> Void
    ) throws(APIError) -> Resource {
        let target: SecretTarget = found.map { .here(SecretAddress(key: address.key, suffix: $0.arn.suffix)) } ?? .missing(address)
        let resource = Resource.secret(target, id: id, facts: found.map { services.identities.facts(of: $0) })
        do throws(APIError) { try require(resource) } catch {
            // Whoever would be refused if there were no such secret hears the words for that.
            try require(.secret(.missing(address), id: id))
            throw error
        }
        return resource
    }
}

/// A secret that a call names, whether it is there or not.
final class SecretResource: CapabilityResource {
    let target: SecretTarget
    let facts: SecretFacts?
    private let id: String

    init(_ target: SecretTarget, id: String, facts: SecretFacts?) { (self.target, self.id, self.facts) = (target, id, facts) }

    func limitsRoot(_ call: Call) -> Bool {
        guard case .here(let address) = target else { return false }
        let state = call.services.state
        return address.key.account != call.account || state.component(SecretPolicyPresence.self).mayExist
    }

    func authorize(_ claim: Claim, _ rights: CallerRights, _ call: Call) throws(APIError) -> Reply<Call> {
        guard let address = target.address else {
            try claim.require(of: rights, call)
            return .now(call)
        }
        let directory = call.services.identities
        var call = call
        if !claim.isReadOnly, address.key.account != call.account {
            // A node that is behind may not know the owner yet, and the permit must name it.
            if claim.isOptimistic { throw .accessChanged }
            if let owner = try directory.current(address.key.account) { call.state.permit?.accounts.append(owner.basis) }
        }
        return try call.awsErrors { [call] () throws(StateFailure) -> Reply<SecretProtection?> in
            if claim.isOptimistic { return .now(try call.state.cluster.query { store in try store.protection(of: address) }) }
            return try call.state.read(address.key) { store in try store.protection(of: address) }
        }.map { [call, id] found throws(APIError) in
            var call = call
            if !claim.isReadOnly { call.state.permit?.protection = found?.fingerprint }
            // Nothing but a policy of the secret's own can keep the root of its account from it.
            if call.principal.hasRootKey, !claim.isOptimistic, address.key.account == call.account, found?.policy == nil { call.state.permit = nil }
            let resource = try call.decide(about: found, at: address, id: id) { resource throws(APIError) in
                try claim.require(of: rights, on: resource, call)
            }
            call.resource = resource
            return call
        }
    }

    /// A secret without facts is decided about as one that nobody has heard of, so that a refusal does not tell whether it exists.
    func describe(_ call: Call, _ rights: CallerRights, input: @escaping ConditionValues) throws(APIError) -> ResourceDescription {
        let facts = facts ?? target.address.map { SecretFacts(missing: $0, in: call.services.scope) }
        guard let name = facts?.name ?? ResourceName(missingSecret: id, in: call.principal.account, call.services.scope) else { throw .invalidName }
        return ResourceDescription(
            name: name, shown: id, policy: facts?.policy, facts: facts, conditions: try call.addingKeyARN(to: input, of: facts))
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool {
        Authorizer.isLockoutExemption(action, of: principal, name)
    }

    /// A secret that was there is gone, and another one may have its name.
    func isOutdated(by error: APIError) -> Bool { facts != nil && error == .secretNotFound }

    /// Unless the call's work has named a secret already. The store knows the whole ARN of one that was asked for by its name.
    func record(in fields: inout AuditFields, scope: ARNScope, lookingInto store: StateStore?) {
        guard !fields.has(.secret), let address = target.address else { return }
        if let found = try? store?.reference(at: address) { return fields.add(secret: scope.arn(account: address.key.account, found)) }
        fields.add(asked: address, in: scope)
    }
}

/// A secret that a call is to make. It has no policy and no tags yet.
private final class NewSecretResource: CapabilityResource {
    private let name: String

    init(_ name: String) { self.name = name }

    func limitsRoot(_ call: Call) -> Bool { false }

    func authorize(_ claim: Claim, _ rights: CallerRights, _ call: Call) throws(APIError) -> Reply<Call> {
        try claim.require(of: rights, call)
        return .now(call)
    }

    func describe(_ call: Call, _ rights: CallerRights, input: @escaping ConditionValues) throws(APIError) -> ResourceDescription {
        guard let arn = ResourceName(newSecret: name, in: call.principal.account, call.services.scope) else { throw .invalidName }
        return ResourceDescription(name: arn, shown: name, conditions: try call.addingKeyARN(to: input, of: nil))
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }

    func isOutdated(by error: APIError) -> Bool { false }

    func record(in fields: inout AuditFields, scope: ARNScope, lookingInto store: StateStore?) {
        if !fields.has(.secret) { fields.add(.secret, name) }
    }
}

extension Call {
    /// Where the input names a KMS key, policies may ask for that key's ARN, too.
    fileprivate func addingKeyARN(to input: @escaping ConditionValues, of secret: SecretFacts?) throws(APIError) -> ConditionValues {
        guard case .text(let id)? = input(.known(.kmsKeyID)) else { return input }
        let arn = try keyARN(named: id, for: secret)
        return { key in key == .known(.kmsKeyARN) ? .text(arn) : input(key) }
    }
}

extension Authorizer {
    /// A policy that denies everything to everybody must not outlast everybody: the root of the account can always read it and replace it.
    package static func isLockoutExemption(_ action: Action, of principal: Principal, _ resource: ResourceName) -> Bool {
        (principal.kind == .root || principal.isRoot && principal.session?.isOfConsole == true) && resource.account == principal.account
            && ["GetResourcePolicy", "PutResourcePolicy", "DeleteResourcePolicy"].contains { action.name == "secretsmanager:\($0)" }
    }
}

extension ResourceName {
    /// Stands for the six random characters of a secret that is not there: wildcards cover it, and no secret has it.
    static let unknownSuffix = "??????"

    /// A secret that cannot be here, by its name or ARN as somebody wrote it.
    init?(missingSecret id: String, in account: String, _ scope: ARNScope) { self.init(arn: scope.arn(ofSecret: id, in: account)) }

    /// A secret that is to be. AWS matches its ARN with the suffix (`NAME-*`); stored policies also name it without (`NAME`).
    package init?(newSecret id: String, in account: String, _ scope: ARNScope) {
        self.init(arn: scope.arn(ofSecret: id, in: account), optionalEnding: "-" + Self.unknownSuffix)
    }
}

extension ARNScope {
    /// - Parameter id: A name, which gets no suffix, or an ARN, which stays as it is.
    package func arn(ofSecret id: String, in account: String) -> String {
        id.hasPrefix("arn:") ? id : "arn:\(partition):secretsmanager:\(region):\(account):secret:\(id)"
    }
}

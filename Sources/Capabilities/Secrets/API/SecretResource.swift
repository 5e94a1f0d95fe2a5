package import API
package import Access
internal import AuditRecords
internal import KMS
internal import Keyring
package import Policies
package import State

extension Resource {
    /// A secret, with its name or ARN as the caller wrote it.
    ///
    /// - Parameter attributes: The secret's attributes, if it has been looked up and exists.
    package static func secret(_ target: SecretTarget, id: String, attributes: ParsedSecretAttributes? = nil)
        -> Resource
    {
        .capability(SecretResource(target, id: id, attributes: attributes))
    }

    /// A secret that is about to be created.
    package static func newSecret(_ name: String) -> Resource { .capability(NewSecretResource(name)) }
}

extension Service {
    /// The ``Service/requiredComponents`` of a service that touches secrets.
    package static let secretComponents: [any Component.Type] = [
        AccessRecorder.self, KMSKeyCache.self, SecretPolicyPresenceCache.self,
    ]
}

extension Call {
    /// The secret that the call targets. Traps if the call's resource is not a secret.
    var secret: SecretTarget {
        guard let secret = resource.as(SecretResource.self) else {
            preconditionFailure("the call touches the secret that its input names")
        }
        return secret.target
    }

    /// Authorizes access to a secret after its lookup.
    ///
    /// - Returns: The resource, as the lookup found it.
    @discardableResult
    func authorizeSecret(
        about storedAttributes: SecretAccessAttributes?, record: SecretRecord? = nil, at address: SecretAddress,
        id: String,
        by requireAccess: (Resource) throws(APIError) -> Void
    ) throws(APIError) -> Resource {
        let target: SecretTarget =
            storedAttributes.map { .local(SecretAddress(key: address.key, suffix: $0.arn.suffix)) } ?? .missing(address)
        let resource = Resource.capability(
            SecretResource(
                target, id: id, attributes: storedAttributes.map { services.identities.attributes(of: $0) },
                record: record))
        do throws(APIError) { try requireAccess(resource) } catch {
            // A caller who would also be denied if the secret did not exist gets that denial, which hides the secret's
            // existence.
            try requireAccess(.secret(.missing(address), id: id))
            throw error
        }
        return resource
    }
}

/// A secret that a call names, whether or not it exists.
final class SecretResource: CapabilityResource {
    let target: SecretTarget
    let attributes: ParsedSecretAttributes?
    /// The head of the record that authorization has read, so that a write need not decrypt it again.
    let record: SecretRecord?
    private let id: String

    init(_ target: SecretTarget, id: String, attributes: ParsedSecretAttributes?, record: SecretRecord? = nil) {
        self.record = record
        self.target = target
        self.id = id
        self.attributes = attributes
    }

    func items(_ call: Call) -> [ItemSelector] { target.address.map { [ItemSelector(.secret, $0.key.resource)] } ?? [] }

    func canRestrictRoot(_ call: Call) -> Bool {
        guard case .local(let address) = target else { return false }
        let state = call.services.state
        return address.key.account != call.account || state.component(SecretPolicyPresenceCache.self).mayHavePolicies
    }

    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<Call>
    {
        guard let address = target.address else {
            try requirement.require(of: permissions, call)
            return .now(call)
        }
        let identities = call.services.identities
        var call = call
        if !requirement.isReadOnly, address.key.account != call.account {
            // A lagging node may not know the owning account yet, and the permit must include it.
            if requirement.isOptimistic { throw .accessChanged }
            if let owner = try identities.currentAccount(address.key.account) {
                call.state.permit?.accountRevisions.append(owner.basis)
            }
        }
        if requirement.isOptimistic {
            let found = try call.withAPIErrors { () throws(StateFailure) in
                try call.services.state.query { store in try store.secrets.recordAndAttributes(at: address) }
            }
            return .now(try authorize(found, at: address, requirement, permissions, call))
        }
        return try call.withAPIErrors { () throws(StateFailure) in
            try call.state.read(address.key) { store in try store.secrets.recordAndAttributes(at: address) }
        }.map { [call] found throws(APIError) in try self.authorize(found, at: address, requirement, permissions, call)
        }
    }

    /// Authorizes the call against what the lookup has found, and binds the call and its permit to that.
    private func authorize(
        _ found: SecretQueries.RecordAndAttributes?, at address: SecretAddress, _ requirement: AccessRequirement,
        _ permissions: CallerPermissions, _ call: Call
    ) throws(APIError) -> Call {
        let storedAttributes = found?.attributes
        var call = call
        if !requirement.isReadOnly { call.state.permit?.resourceFingerprint = storedAttributes?.fingerprint }
        // Only the secret's resource policy can restrict its account's root, so without one no permit is needed.
        if !requirement.isOptimistic, call.principal.isSignedWithRootKey, address.key.account == call.account,
            storedAttributes?.policy == nil
        {
            call.state.permit = nil
        }
        let resource = try call.authorizeSecret(about: storedAttributes, record: found?.record, at: address, id: id) {
            resource throws(APIError) in
            try requirement.require(of: permissions, on: resource, call)
        }
        call.resource = resource
        return call
    }

    /// A secret without attributes is authorized as if it did not exist, so that a denial does not reveal whether it
    /// does.
    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        throws(APIError)
        -> ResourceDescription
    {
        let effectiveAttributes =
            attributes ?? target.address.map { ParsedSecretAttributes(missing: $0, in: call.services.scope) }
        guard
            let name = effectiveAttributes?.name
                ?? ResourceName(missingSecret: id, in: call.principal.account, call.services.scope)
        else { throw .invalidName }
        return ResourceDescription(
            name: name, displayName: id, policy: effectiveAttributes?.policy, attributes: effectiveAttributes,
            primaryRegion: effectiveAttributes?.standbyPrimaryRegion,
            conditions: try call.addingKeyARN(to: inputConditions, of: effectiveAttributes))
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool {
        Authorizer.isLockoutExemption(action, of: principal, name)
    }

    /// True if the authorized secret has since been deleted. Another secret may have its name now.
    func isOutdated(by error: APIError) -> Bool { attributes != nil && error == .secretNotFound }

    /// Adds the secret to the audit record, unless the operation already has. The store supplies the full ARN of a
    /// secret that was requested by name.
    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?) {
        guard !fields.has(.secret), let address = target.address else { return }
        if let reference = try? store?.secrets.reference(at: address) {
            return fields.add(secret: scope.arn(account: address.key.account, reference))
        }
        fields.add(requested: address, in: scope)
    }
}

/// A secret that a call is about to create. It has no policy and no tags yet.
private final class NewSecretResource: CapabilityResource {
    private let name: String

    init(_ name: String) { self.name = name }

    func items(_ call: Call) -> [ItemSelector] {
        [ItemSelector(.secret, ResourceKey(account: call.account, name: name))]
    }

    func canRestrictRoot(_ call: Call) -> Bool { false }

    func authorize(_ requirement: AccessRequirement, _ permissions: CallerPermissions, _ call: Call) throws(APIError)
        -> Reply<Call>
    {
        try requirement.require(of: permissions, call)
        return .now(call)
    }

    func describe(_ call: Call, _ permissions: CallerPermissions, inputConditions: @escaping ConditionValues)
        throws(APIError)
        -> ResourceDescription
    {
        guard let arn = ResourceName(newSecret: name, in: call.principal.account, call.services.scope) else {
            throw .invalidName
        }
        return ResourceDescription(
            name: arn, displayName: name, conditions: try call.addingKeyARN(to: inputConditions, of: nil))
    }

    func isLockoutExemption(_ action: Action, of principal: Principal, _ name: ResourceName) -> Bool { false }

    func isOutdated(by error: APIError) -> Bool { false }

    func addToAuditRecord(in fields: inout AuditFields, scope: ARNScope, resolvingIn store: StateStore?) {
        if !fields.has(.secret) { fields.add(.secret, name) }
    }
}

extension Call {
    /// If the input names a KMS key, also exposes that key's ARN as a condition key.
    fileprivate func addingKeyARN(to input: @escaping ConditionValues, of secret: ParsedSecretAttributes?)
        throws(APIError)
        -> ConditionValues
    {
        guard case .text(let id)? = input(.known(.kmsKeyID)) else { return input }
        let arn = try keyARN(named: id, for: secret)
        return { key in key == .known(.kmsKeyARN) ? .text(arn) : input(key) }
    }
}

extension Authorizer {
    /// Prevents a deny-all policy from locking everyone out permanently: the account's root can always read, replace
    /// and delete the policy.
    package static func isLockoutExemption(_ action: Action, of principal: Principal, _ resource: ResourceName) -> Bool
    {
        (principal.kind == .root || principal.isRoot && principal.session?.isConsoleSession == true)
            && resource.account == principal.account
            && ["GetResourcePolicy", "PutResourcePolicy", "DeleteResourcePolicy"].contains {
                action.name == "secretsmanager:\($0)"
            }
    }
}

extension ResourceName {
    /// A placeholder for the six random characters of a nonexistent secret's ARN. Wildcards match it, and no real
    /// secret has it.
    static let unknownSuffix = "??????"

    /// Names a secret that cannot be in this cluster, from the name or ARN that the caller gave.
    init?(missingSecret id: String, in account: String, _ scope: ARNScope) {
        self.init(arn: scope.arn(ofSecret: id, in: account))
    }

    /// Names a secret that is about to be created. AWS matches its ARN with a suffix (`NAME-*`); stored policies also
    /// name it without one (`NAME`).
    package init?(newSecret id: String, in account: String, _ scope: ARNScope) {
        self.init(arn: scope.arn(ofSecret: id, in: account), optionalSuffix: "-" + Self.unknownSuffix)
    }
}

extension ARNScope {
    /// - Parameter id: A name, which gets no suffix, or an ARN, which is returned unchanged.
    package func arn(ofSecret id: String, in account: String) -> String {
        id.hasPrefix("arn:") ? id : "arn:\(partition):secretsmanager:\(region):\(account):secret:\(id)"
    }
}

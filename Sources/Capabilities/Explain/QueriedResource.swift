internal import CommandLine
internal import API
internal import Access
internal import Encodings
internal import IAM
internal import Identities
internal import KMS
internal import Policies
internal import Rotation
internal import Secrets
internal import SecretsManager
internal import State

/// The resource of an access query, resolved against the current state.
struct QueriedResource {
    static let secretPolicyLabel = "the secret's own policy"

    private(set) var name: ResourceName
    /// The name to show to users: the full ARN, or `*`.
    private(set) var text: String
    /// If the resource is a secret: the attributes that policy evaluation needs.
    private(set) var secretAttributes: ParsedSecretAttributes?
    /// The attributes of a resource other than a secret, such as a role.
    private var iamAttributes: IAMResourceAttributes?
    /// The resource's own policy, such as a secret's policy or a role's trust policy.
    private(set) var policy: Policy?
    /// How sentences refer to ``policy``.
    private(set) var policyLabel = secretPolicyLabel
    /// The secret whose value the action needs; its KMS key must then allow the call too.
    private(set) var valueAddress: SecretAddress?
    /// The address of the secret, if the resource is a secret that exists.
    private var secretAddress: SecretAddress?
    /// The key, if the resource is a KMS key.
    private(set) var key: LoadedKey?
    /// The alias by which the query named ``key``, if any.
    private(set) var alias: String?
    private var function: LambdaFunction?
    private var newSecretName: String?
    /// The resource as described by its service's ``ResourceExplainer``.
    private(set) var explainerDetails: ResourceAccessDetails?
    /// A reason why the call is refused regardless of policies, and how to fix it.
    private(set) var blocker: (reason: String, change: String)?
    /// A permission that the same call needs on another resource.
    private(set) var dependency: (action: String, resource: String)?
    /// A remark to add to the answer.
    private(set) var note: String?
    /// The secret or parameter that a failover call must reach.
    private(set) var item: ItemSelector?

    /// - Parameter text: An ARN, `*`, or the name of a secret, a key, an alias or a function.
    /// - Throws: ``CommandFailure``, or a storage error if the state cannot be read.
    init(_ text: String, for action: QueriedAction, by caller: QueriedCaller, _ services: Services) throws {
        let text = caller.failover?.localID(of: text) ?? text
        let account = caller.principal.account
        if text == "*" {
            guard !action.needsSecret else {
                throw CommandFailure("\(action.action.name) is done to one secret: name it with --resource")
            }
            name = ResourceName.any(in: account)
            self.text = text
            return
        }
        guard !action.isAccountLevel else {
            let noun = action.isSecretsManagerAction ? "secret" : "key"
            throw CommandFailure("\(action.action.name) concerns no \(noun) in particular: ask with --resource '*'")
        }
        if let explainer = services.state.components(of: (any ResourceExplainer).self).first(where: {
            $0.service == action.service
        }) {
            self = QueriedResource(
                try explainer.resource(named: text, for: action.action, of: caller.account))
        } else if action.isSecretsManagerAction || action.needsSecret
            || ARN(text)?.service == Service.secretsManager.name
        {
            self = try Self.secret(text, for: action, by: caller, services)
            let address = SecretIdentifier(text, in: services.scope).address(for: caller.account.basis.account)
            item = address.map { ItemSelector(.secret, $0.key.resource) }
        } else if action.service == Service.kms.name {
            // An alias operation targets the alias itself, not its key.
            let isAlias = action.action.name.hasSuffix("Alias") && text.contains("alias/")
            self =
                try isAlias
                ? Self.alias(text, for: action, by: caller, services) : Self.key(named: text, by: caller, services)
        } else if action.service == Service.lambda.name,
            let arn = FunctionARN(text, of: caller.account.basis.account, in: services.scope)
        {
            self = try Self.function(arn, for: action, by: caller, services)
        } else if action.usesTrustPolicy, action.assumesRole || text.contains(":role/") {
            self = try Self.role(text, for: action, services)
        } else {
            self = try Self.otherResource(text, for: action, by: caller)
        }
    }

    private init(_ name: ResourceName?, _ text: String, for action: QueriedAction) throws(CommandFailure) {
        guard let name else {
            throw CommandFailure(
                "'\(text)' is not an ARN: \(action.action.name) wants the ARN of what it is done to, or '*'")
        }
        self.name = name
        self.text = text
    }

    /// Resolves a resource of any other kind, such as an IAM user or policy. As in ``AccessCheck``, it counts as the
    /// caller's own, whatever account its ARN names: AWS's managed policies have the account `aws`.
    private static func otherResource(_ text: String, for action: QueriedAction, by caller: QueriedCaller)
        throws(CommandFailure)
        -> QueriedResource
    {
        let attributes = caller.account.identities.resourceAttributes(of: text)
        var resource = try QueriedResource(
            AccessCheck.name(ofIdentity: attributes.arn, owner: caller.principal.account), attributes.arn, for: action)
        resource.iamAttributes = attributes
        if let owner = ResourceName(arn: text).flatMap({ AccountID($0.account) }), owner != caller.account.basis.account
        {
            resource.blocker = ("No call reaches this in another account.", "Call as somebody of the account \(owner).")
        }
        return resource
    }

    private static func role(_ arn: String, for action: QueriedAction, _ services: Services) throws -> QueriedResource {
        var resource = try QueriedResource(ResourceName(arn: arn), arn, for: action)
        let ownerIdentities = try AccountID(resource.name.account).flatMap(services.identities.account)?.identities
        resource.iamAttributes = ownerIdentities?.resourceAttributes(of: arn)
        resource.policyLabel = "the role's trust policy"
        resource.policy = ownerIdentities.flatMap { AssumableRole(arn, in: $0) }?.trustPolicy
        guard resource.policy == nil else { return resource }
        if ownerIdentities?.isDisabled == true {
            resource.blocker = (
                "The role's account is disabled.",
                "Enable the account: conclave operator account enable \(resource.name.account)"
            )
        } else if let fullARN = resource.iamAttributes?.arn, fullARN != arn {
            resource.blocker = ("There is no role \(arn).", "Name the role by its exact ARN: \(fullARN)")
        } else {
            resource.blocker = (
                "There is no role \(arn).",
                "Create the role; 'conclave with aws iam list-roles' shows those that there are."
            )
        }
        return resource
    }

    private static func function(
        _ arn: FunctionARN, for action: QueriedAction, by caller: QueriedCaller, _ services: Services
    ) throws -> QueriedResource {
        var resource = try QueriedResource(ResourceName(arn: arn.description), arn.description, for: action)
        resource.function = try services.state.store.functions.function(arn)
        resource.policy = resource.function?.policy
        resource.policyLabel = "the function's policy"
        if arn.key.account != caller.account.basis.account {
            resource.blocker = (
                "Functions can only be reached from their own account.",
                "Call as somebody of the account \(arn.key.account)."
            )
        }
        return resource
    }

    /// Changing an alias also needs the same permission on each key that the change touches.
    private static func alias(_ text: String, for action: QueriedAction, by caller: QueriedCaller, _ services: Services)
        throws -> QueriedResource
    {
        let account = caller.account.basis.account
        let arn = text.hasPrefix("alias/") ? services.scope.kmsARN(account: account, text) : text
        var resource = try otherResource(arn, for: action, by: caller)
        let name = ARN(arn)?.resource ?? arn
        if name.hasPrefix(KMS.reservedAliasPrefix) {
            resource.blocker = (
                "Aliases that begin with \(KMS.reservedAliasPrefix) are reserved: nobody can change them.",
                "Use another name."
            )
        }
        if action.action.name != "kms:CreateAlias", let key = try services.keys.key(.alias(account, name)) {
            resource.dependency = (action.action.name, key.arn)
        }
        if action.action.name != "kms:DeleteAlias" {
            resource.note =
                "The call also needs \(action.action.name) on the key that the alias is to name: ask again with that key."
        }
        return resource
    }

    /// Returns the resource's value for a condition key. Values of existing secrets come from ``secretAttributes``
    /// instead.
    func conditionValue(_ key: ConditionKey) -> ContextValue? {
        if let value = explainerDetails?.conditions(key) { return value }
        return switch key {
        case .resourceTag, .permissionsBoundary: iamAttributes?.condition(key) ?? function?.condition(key)
        case .known(.resourceAccount): .text(name.account)
        case .known(.secretName): newSecretName.map { .text($0) }
        default: nil
        }
    }

    /// For a standby replica, the region of its primary, for which policies must also allow the call.
    var primaryRegion: String? { secretAttributes?.standbyPrimaryRegion ?? explainerDetails?.primaryRegion }

    /// Returns a standby replica with the name of its primary; nil for any other resource.
    var asPrimary: QueriedResource? { primaryRegion.map(inRegion) }

    func inRegion(_ region: String) -> QueriedResource {
        var resource = self
        resource.name = name.inRegion(region)
        resource.text = resource.name.text
        return resource
    }

    /// Returns the resource as it would appear if the secret did not exist. Nil unless the resource is an existing
    /// secret.
    func asIfAbsent(in scope: ARNScope) -> QueriedResource? {
        secretAddress.map { QueriedResource(ParsedSecretAttributes(missing: $0, in: scope)) }
    }

    private init(_ explainerDetails: ResourceAccessDetails) {
        name = explainerDetails.name
        text = explainerDetails.arn
        self.explainerDetails = explainerDetails
        blocker = explainerDetails.blocker
        dependency = explainerDetails.dependentPermission
        note = explainerDetails.caveat
        item = explainerDetails.item
    }

    private init(_ secretAttributes: ParsedSecretAttributes) {
        name = secretAttributes.name
        text = secretAttributes.arn
        self.secretAttributes = secretAttributes
        policy = secretAttributes.policy
    }

    init(_ key: LoadedKey) {
        name = key.name
        text = key.arn
        self.key = key
        policy = key.policy
        policyLabel = "the key's policy"
    }

    /// The key's counterpart in the region of a standby replica's primary. A nil `policy` is unknown here.
    init(_ key: LoadedKey, asPrimaryKey name: ResourceName, policy: Policy?) {
        self.policy = policy
        policyLabel = "the policy of the primary's key \(name.text)"
        self.name = name
        text = name.text
        self.key = key
    }

    private static func key(named text: String, by caller: QueriedCaller, _ services: Services) throws
        -> QueriedResource
    {
        guard let name = try? KeyName(text, for: caller.account.basis.account, in: services.scope),
            let key = try services.keys.key(name)
        else {
            throw CommandFailure("this region has no KMS key '\(text)': name one by its id, its ARN or an alias")
        }
        var resource = QueriedResource(key)
        resource.alias = name.aliasName
        return resource
    }

    private init(newSecret name: ResourceName, arn: String, secretName: String) {
        self.name = name
        text = arn
        newSecretName = secretName
    }

    private static func secret(
        _ text: String, for action: QueriedAction, by caller: QueriedCaller, _ services: Services
    ) throws -> QueriedResource {
        let account = caller.principal.account
        let identifier = SecretIdentifier(text, in: services.scope)
        if case .elsewhere(_, let region) = identifier {
            throw CommandFailure(
                "'\(text)' is a secret of the region \(region): ask a node of that region, this one is of \(services.scope.region)"
            )
        }
        guard let callerID = AccountID(account), let address = identifier.address(for: callerID),
            let newName = ResourceName(newSecret: text, in: account, services.scope)
        else { throw CommandFailure("'\(text)' is neither the name nor the ARN of a secret") }
        if action.createsSecret {
            return QueriedResource(
                newSecret: newName, arn: services.scope.arn(ofSecret: text, in: account),
                secretName: address.key.name.rawValue)
        }
        if let storedAttributes = try services.state.store.secrets.accessAttributes(of: address) {
            var resource = QueriedResource(services.identities.attributes(of: storedAttributes))
            resource.secretAddress = address
            if action.needsValue { resource.valueAddress = address }
            return resource
        }
        var resource = QueriedResource(ParsedSecretAttributes(missing: address, in: services.scope))
        resource.note =
            "The account \(address.key.account) has no secret '\(text)' now. One of that name may have tags and a policy that change the answer."
        return resource
    }
}

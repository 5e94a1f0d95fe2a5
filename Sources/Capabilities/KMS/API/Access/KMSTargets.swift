internal import API
internal import Access
internal import Policies
internal import State

// The targets of KMS calls, and the policies that govern each.

/// `*`, for calls that concern no particular key. Only the caller's identity policies apply.
struct AnyResource: KMSTarget {
    var use = KeyUse()

    func resolveAndAuthorize(_ action: Action, _ call: Call, _ permissions: CallerPermissions) throws(APIError) {
        try call.require(action, on: "*", permissions, use)
    }
}

/// An alias in the caller's account that is to be created, updated or deleted. Only the caller's identity policies
/// apply.
struct NamedAlias: KMSTarget {
    private let name: String

    init(_ name: String) throws(APIError) {
        guard name.hasPrefix("alias/"), name != "alias/" else {
            throw APIError(
                .validation,
                #"Alias must start with the prefix "alias/". Please see https://docs.aws.amazon.com/kms/latest/developerguide/kms-alias.html"#
            )
        }
        guard !name.hasPrefix(KMS.reservedAliasPrefix) else {
            throw APIError(
                .kms(.notAuthorized), "The alias name for a customer managed CMK cannot begin with alias/aws/.")
        }
        // The AWS model's pattern allows a colon, but its documentation does not. With a colon, an alias could be
        // mistaken for the end of an ARN.
        guard !name.contains(":") else {
            throw APIError(.kms(.invalidAliasName), "\(name) contains invalid characters for an alias")
        }
        self.name = name
    }

    /// - Returns: Nil if there is no such alias.
    func resolveAndAuthorize(_ action: Action, _ call: Call, _ permissions: CallerPermissions) throws(APIError)
        -> KeyAlias?
    {
        try call.require(action, on: call.arn(ofAlias: name), permissions, KeyUse())
        return try call.store.runQuery { try $0.kms.alias(name, of: call.account) }
    }
}

/// A key of any account. The key policy, its grants and the caller's identity policies apply, as ``KeyCheck`` evaluates
/// them.
struct NamedKey: KMSTarget {
    private let name: KeyName
    private var use: KeyUse
    /// What an error calls the key if the caller must not learn whether it exists.
    private let redactedName: String?
    /// The ciphertext that the call decrypts, if any.
    var ciphertext: [UInt8]?

    /// - Parameter text: A `KeyId`.
    /// - Parameter allowsAlias: False for operations that manage a key, which accept only its ID or ARN.
    init(_ text: String, use: KeyUse = KeyUse(), allowsAlias: Bool = false, _ call: Call) throws(APIError) {
        name = try call.keyName(text)
        guard allowsAlias || name.aliasName == nil else { throw APIError(key: .notFound("Invalid keyId '\(text)'")) }
        redactedName = name.account == call.account ? nil : "this resource"
        self.use = use
        self.use.alias = name.aliasName
    }

    init(inCiphertext id: KeyID, _ use: KeyUse) {
        name = .key(id)
        self.use = use
        redactedName = "the resource associated with this ciphertext"
    }

    func resolveAndAuthorize(_ action: Action, _ call: Call, _ permissions: CallerPermissions) throws(APIError)
        -> LoadedKey
    {
        let key = try call.services.keys.key(name)
        var use = use
        var restriction: ReplicaRestriction?
        if let key, let ciphertext {
            restriction = try call.services.replicaRestriction(on: ciphertext, context: use.context, under: key)
            use.primaryKeys = restriction?.primaryKeys
        }
        let refusal = try key.flatMap { key throws(APIError) in
            try AccessCheck(call, permissions, on: .capability(KeyResource(key, use))) { _ in nil }.refusal(of: action)
        }
        if let redactedName, key == nil || refusal != nil && name.account != call.account {
            call.record(key: name)
            throw call.opaqueDenial(of: action, on: redactedName)
        }
        guard let key else { throw APIError(key: name.notFound(in: call.services.scope)) }
        call.record(key: .key(key.id))
        if let refusal { throw APIError(.accessDenied, refusal) }
        if restriction?.isWithheld == true {
            try key.requireEnabled()
            throw APIError(
                .kms(.invalidState),
                "\(ReplicaRestriction.withheldReason) 'conclave status' in the primary's region shows the cause.")
        }
        return key
    }

    func relatedResource(_ call: Call) -> ResourceKey? {
        ciphertext == nil ? nil : call.services.standbySources.ciphertexts?.resource(encryptedWith: use.context)
    }
}

/// A grant to be retired. The grant, not the key policy, says who may retire it: the retiring principal, the issuing
/// account, and the grantee if the grant includes RetireGrant.
struct GrantToRetire: KMSTarget {
    let key: KeyName
    let id: String
    /// Whether the caller must not learn that the key or the grant does not exist.
    let hidesAbsence: Bool

    func resolveAndAuthorize(_ action: Action, _ call: Call, _ permissions: CallerPermissions) throws(APIError) -> (
        key: LoadedKey, grant: KeyGrant
    ) {
        guard case .key = key, let key = try call.services.keys.key(key), let grant = try key.grant(id) else {
            throw hidesAbsence ? call.opaqueDenial(of: action, on: "this resource") : .grantNotFound(id)
        }
        call.record(key: self.key)
        let check = KeyCheck(call, permissions, key, KeyUse())
        let principals = [
            grant.retiringPrincipal, call.rootARN(of: grant.issuer),
            grant.scope.operations.contains(KMS.RetireGrant.name) ? grant.grantee : nil,
        ]
        for case let principal? in principals {
            if let policy = try? Policy(allowing: principal),
                try check.decide(action, by: policy, of: call.account).isAllowed
            {
                return (key, grant)
            }
        }
        throw APIError(
            .accessDenied,
            "User: \(call.principal.arn) is not authorized to perform: kms:RetireGrant on resource: \(key.arn)")
    }
}

extension Call {
    /// Authorizes an action on a resource that has no resource policy.
    fileprivate func require(_ action: Action, on arn: String, _ permissions: CallerPermissions, _ use: KeyUse)
        throws(APIError)
    {
        let check = try AccessCheck(self, permissions, on: .identity(arn: arn, displayName: arn)) { key in
            key == .other("kms:calleraccount") ? .text(principal.account) : use.value(key)
        }
        try check.require(action)
    }

    /// An AccessDenied error that is the same whether or not the resource exists.
    fileprivate func opaqueDenial(of action: Action, on resource: String) -> APIError {
        APIError(
            .accessDenied,
            "User: \(principal.arn) is not authorized to perform: \(action.name) on \(resource) because the resource does not exist in this Region, "
                + "no resource-based policies allow access, or a resource-based policy explicitly denies access")
    }
}

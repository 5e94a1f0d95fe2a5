internal import API
internal import Access
internal import Policies
internal import State

// What calls of KMS act on, and whose policies decide about each.

/// `*`, for calls that concern no key in particular. The caller's own policies decide.
struct AnyResource: KMSSubject {
    var use = KeyUse()

    func admit(_ action: Action, _ call: Call, _ rights: CallerRights) throws(APIError) { try call.require(action, on: "*", rights, use) }
}

/// An alias of the caller's account that is to be made, changed or deleted. The caller's own policies decide.
struct NamedAlias: KMSSubject {
    private let name: String

    init(_ name: String) throws(APIError) {
        guard name.hasPrefix("alias/"), name != "alias/" else {
            throw APIError(
                .validation,
                #"Alias must start with the prefix "alias/". Please see https://docs.aws.amazon.com/kms/latest/developerguide/kms-alias.html"#)
        }
        guard !name.hasPrefix(KMS.reservedAliasPrefix) else {
            throw APIError(.kms(.notAuthorized), "The alias name for a customer managed CMK cannot begin with alias/aws/.")
        }
        // The model's pattern has the colon, and its text does not. With one, an alias could pass for the end of an ARN.
        guard !name.contains(":") else { throw APIError(.kms(.invalidAliasName), "\(name) contains invalid characters for an alias") }
        self.name = name
    }

    /// - Returns: Nil if there is no such alias.
    func admit(_ action: Action, _ call: Call, _ rights: CallerRights) throws(APIError) -> KeyAlias? {
        try call.require(action, on: call.arn(ofAlias: name), rights, KeyUse())
        return try call.store.ask { try $0.alias(name, of: call.account) }
    }
}

/// A key of any account. Its policy, its grants and the caller's own policies decide: see ``KeyCheck``.
struct NamedKey: KMSSubject {
    private let name: KeyName
    private var use: KeyUse
    /// What a refusal calls the key if the caller shall not learn whether it is there.
    private let hiddenAs: String?

    /// - Parameters:
    ///   - text: A `KeyId`.
    ///   - takesAlias: Operations that manage a key take its id or ARN alone.
    init(_ text: String, use: KeyUse = KeyUse(), takesAlias: Bool = false, _ call: Call) throws(APIError) {
        name = try call.keyName(text)
        guard takesAlias || name.aliasName == nil else { throw APIError(key: .notFound("Invalid keyId '\(text)'")) }
        hiddenAs = name.account == call.account ? nil : "this resource"
        self.use = use
        self.use.alias = name.aliasName
    }

    init(inCiphertext id: KeyID, _ use: KeyUse) { (name, self.use, hiddenAs) = (.key(id), use, "the resource associated with this ciphertext") }

    func admit(_ action: Action, _ call: Call, _ rights: CallerRights) throws(APIError) -> LoadedKey {
        let key = try call.services.keys.key(name)
        let refusal = try key.flatMap { key throws(APIError) in
            try AccessCheck(call, rights, on: .other(KeyResource(key, use))) { _ in nil }.refusal(of: action)
        }
        if let hiddenAs, key == nil || refusal != nil && name.account != call.account {
            call.record(key: name)
            throw call.hiddenRefusal(of: action, on: hiddenAs)
        }
        guard let key else { throw APIError(key: name.notFound(in: call.services.scope)) }
        call.record(key: .key(key.id))
        if let refusal { throw APIError(.accessDenied, refusal) }
        return key
    }
}

/// A grant says who may retire it, not its key's policy: the retiring principal, the account that made it, and a grantee to whom it grants this.
struct GrantToRetire: KMSSubject {
    let key: KeyName
    let id: String
    /// Whether the caller shall not learn that the key or the grant is not there.
    let hidesAbsence: Bool

    func admit(_ action: Action, _ call: Call, _ rights: CallerRights) throws(APIError) -> (key: LoadedKey, grant: KeyGrant) {
        guard case .key = key, let key = try call.services.keys.key(key), let grant = try key.grant(id) else {
            throw hidesAbsence ? call.hiddenRefusal(of: action, on: "this resource") : .grantNotFound(id)
        }
        call.record(key: self.key)
        let check = KeyCheck(call, rights, key, KeyUse())
        let parties = [grant.retirer, call.root(of: grant.issuer), grant.scope.operations.contains(KMS.RetireGrant.name) ? grant.grantee : nil]
        for case let party? in parties {
            if let policy = try? Policy(admitting: party), try check.decide(action, by: policy, of: call.account).isAllowed { return (key, grant) }
        }
        throw APIError(.accessDenied, "User: \(call.principal.arn) is not authorized to perform: kms:RetireGrant on resource: \(key.arn)")
    }
}

extension Call {
    /// For what has no policy of its own.
    fileprivate func require(_ action: Action, on arn: String, _ rights: CallerRights, _ use: KeyUse) throws(APIError) {
        let check = try AccessCheck(self, rights, on: .identity(arn: arn, shown: arn)) { key in
            key == .other("kms:calleraccount") ? .text(principal.account) : use.value(key)
        }
        try check.require(action)
    }

    /// The same for what is there and what is not.
    fileprivate func hiddenRefusal(of action: Action, on words: String) -> APIError {
        APIError(
            .accessDenied,
            "User: \(principal.arn) is not authorized to perform: \(action.name) on \(words) because the resource does not exist in this Region, "
                + "no resource-based policies allow access, or a resource-based policy explicitly denies access")
    }
}

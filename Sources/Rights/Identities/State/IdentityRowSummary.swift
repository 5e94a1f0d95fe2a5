/// What one row of an account says about access, for comparing two states row by row. It holds no secret.
package struct IdentityRowSummary: Equatable, Sendable {
    /// The kind of record, such as `user` or `instance-profile`.
    package let type: String
    package let arn: String
    /// Differs between a deleted record and a later one of the same name.
    package let uniqueID: String
    /// In seconds since 1970; only for a user, group, role, policy or instance profile.
    package private(set) var createdAt: Int64?
    /// Whether each access key is active, by its ID.
    package private(set) var accessKeys: [String: Bool] = [:]
    /// The settings by their display names. The values are only for comparing.
    package private(set) var attributes: [String: [String]] = [:]

    /// - Parameter content: Nil if the row does not exist.
    /// - Returns: Nil if there is no record, or it only tracks usage.
    package init?(key: [UInt8], content: [UInt8]?, account: String, partition: String) throws(UnreadableRow) {
        guard let kind = RowKey(key)?.kind else { throw UnreadableRow(key: key) }
        // An account without a row of settings has the defaults.
        guard let content = content ?? (kind == .account ? RowCoding.encode(AccountSettingsRecord()) : nil) else {
            return nil
        }
        func decode<Record: IdentityRecord>(_ type: Record.Type) throws(UnreadableRow) -> Record {
            guard let record = RowCoding.decode(type, content) else { throw UnreadableRow(key: key) }
            return record
        }
        let arnPrefix = "arn:\(partition):iam::\(account):"
        switch kind {
        case .lastUse: return nil
        case .account:
            let settings = try decode(AccountSettingsRecord.self)
            self.init(type: "account", arn: arnPrefix + "root", uniqueID: account)
            attributes = ["alias": [settings.alias ?? ""], "enabled or disabled": ["\(settings.isDisabled == true)"]]
        case .user:
            let user = try decode(UserRecord.self)
            self.init(user, arnPrefix: arnPrefix)
            for key in user.accessKeys { accessKeys[key.id] = key.isActive }
            attributes["groups"] = user.groups.sorted()
        case .group: self.init(try decode(GroupRecord.self), arnPrefix: arnPrefix)
        case .role:
            let role = try decode(RoleRecord.self)
            self.init(role, arnPrefix: arnPrefix)
            attributes["trust policy"] = [role.trustPolicy.text]
            attributes["session duration"] = ["\(role.maxSessionDuration)"]
        case .policy:
            let policy = try decode(PolicyRecord.self)
            self.init(policy, arnPrefix: arnPrefix)
            attributes["document"] = policy.versions.filter { $0.number == policy.defaultVersion }.map(\.document.text)
        case .instanceProfile:
            let profile = try decode(InstanceProfileRecord.self)
            self.init(profile, arnPrefix: arnPrefix)
            attributes["role"] = [profile.role ?? ""]
        case .openIDProvider:
            let provider = try decode(OpenIDProviderRecord.self)
            self.init(
                type: "identity-provider", arn: arnPrefix + "oidc-provider/" + provider.url,
                uniqueID: "\(provider.createdAt)")
            attributes = ["client IDs": provider.clientIDs.sorted(), "thumbprints": provider.thumbprints.sorted()]
            addTags(of: provider)
        case .providerKeys:
            let keys = try decode(ProviderKeysRecord.self)
            self.init(
                type: "identity-provider-keys", arn: arnPrefix + "oidc-provider/" + keys.url,
                uniqueID: "\(keys.createdAt)")
            attributes["key set"] = [keys.keySet]
        case .grant:
            let grant = try decode(GrantRecord.self).grant
            self.init(type: "access-grant", arn: "\(grant.label) in \(account)", uniqueID: grant.id)
        case .grantRevocation:
            let revocation = try decode(GrantRevocation.self)
            self.init(
                type: "grant-revocation", arn: "the revocation of \(revocation.label) in \(account)",
                uniqueID: "\(revocation.revokedAt)")
        }
    }

    private init(type: String, arn: String, uniqueID: String) {
        self.type = type
        self.arn = arn
        self.uniqueID = uniqueID
    }

    private init<Record: NamedRecord>(_ record: Record, arnPrefix: String) {
        self.init(
            type: Record.resourceType, arn: arnPrefix + Record.resourceType + record.path + record.name,
            uniqueID: record.id)
        createdAt = record.createdAt
        attributes["path or name"] = [arn]
        if let holder = record as? any PolicyHolding {
            attributes["inline policies"] = holder.inlinePolicies.map { "\($0.name) \($0.document.text)" }.sorted()
            attributes["attached policies"] = holder.attachedPolicies.sorted()
        }
        if let holder = record as? any BoundaryHolding { attributes["permissions boundary"] = [holder.boundary ?? ""] }
        if let taggable = record as? any Taggable { addTags(of: taggable) }
    }

    private mutating func addTags(of record: some Taggable) {
        attributes["tags"] = record.tags.map { "\($0.key)\n\($0.value)" }.sorted()
    }
}

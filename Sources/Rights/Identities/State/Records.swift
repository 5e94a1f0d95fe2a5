internal import FoundationEssentials

struct UserRecord: BoundaryHolding, Taggable {
    static let kind = RowKind.user
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.users }
    static let kindName = "user"
    static let quota = Quota.users
    static let attachmentQuota = Quota.attachedPoliciesPerUser
    static let inlinePolicySizeMax = Quota.userPolicySizeMax
    static let tagKeysIgnoreCase = true
    static func alreadyExists(_ name: String) -> IdentityFailure {
        .alreadyExists("User with name \(name) already exists.")
    }

    var name: String
    var path: String
    let id: String
    let createdAt: Int64
    @OmittedIfEmpty var accessKeys: [AccessKeyRecord] = []
    /// The unique IDs of the user's groups.
    @OmittedIfEmpty var groups: [String] = []
    @OmittedIfEmpty var inlinePolicies: [InlinePolicy] = []
    @OmittedIfEmpty var attachedPolicies: [String] = []
    @OmittedIfEmpty var managedGrants: [ManagedGrantMark] = []
    var boundary: String?
    @OmittedIfEmpty var tags: [IAMTag] = []

    var lookupIDs: [String] { [id] + accessKeys.map(\.id) }
    var references: [RecordReference] { policyReferences + groups.map { .membership($0) } }
    /// Reserves one byte per active key, since `false` is longer than `true` and deactivating a leaked key must always
    /// succeed.
    var reservedByteCount: Int { accessKeys.count { $0.isActive } }
}

struct AccessKeyRecord: Codable, Equatable, Sendable {
    let id: String
    let createdAt: Int64
    var isActive: Bool
    /// The secret, encrypted by the code that created the key. This module cannot decrypt it.
    let wrappedSecret: Data
}

struct InlinePolicy: Codable, Equatable, Sendable {
    let name: String
    let document: PolicyDocument
}

struct GroupRecord: PolicyHolding {
    static let kind = RowKind.group
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.groups }
    static let kindName = "group"
    static let quota = Quota.groups
    static let attachmentQuota = Quota.attachedPoliciesPerGroup
    static let inlinePolicySizeMax = Quota.groupPolicySizeMax
    static func alreadyExists(_ name: String) -> IdentityFailure {
        .alreadyExists("Group with name \(name) already exists.")
    }

    var name: String
    var path: String
    let id: String
    let createdAt: Int64
    @OmittedIfEmpty var inlinePolicies: [InlinePolicy] = []
    @OmittedIfEmpty var attachedPolicies: [String] = []
    @OmittedIfEmpty var managedGrants: [ManagedGrantMark] = []

    var references: [RecordReference] { attachedPolicies.map { .attachment($0) } }
}

struct RoleRecord: BoundaryHolding, Taggable {
    static let kind = RowKind.role
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.roles }
    static let kindName = "role"
    static let quota = Quota.roles
    static let attachmentQuota = Quota.attachedPoliciesPerRole
    static let inlinePolicySizeMax = Quota.rolePolicySizeMax
    static let tagKeysIgnoreCase = true
    static func alreadyExists(_ name: String) -> IdentityFailure {
        .alreadyExists("Role with name \(name) already exists.")
    }

    var name: String
    var path: String
    let id: String
    let createdAt: Int64
    /// The trust policy, with users and roles replaced by their unique IDs.
    var trustPolicy: PolicyDocument
    var description: String?
    /// In seconds.
    var maxSessionDuration: Int
    @OmittedIfEmpty var inlinePolicies: [InlinePolicy] = []
    @OmittedIfEmpty var attachedPolicies: [String] = []
    @OmittedIfEmpty var managedGrants: [ManagedGrantMark] = []
    var boundary: String?
    @OmittedIfEmpty var tags: [IAMTag] = []

    var references: [RecordReference] { policyReferences }
}

/// A managed policy, either the account's own or one of AWS's.
struct PolicyRecord: NamedRecord, Taggable {
    static let kind = RowKind.policy
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.policies }
    static let resourceType = "policy"
    static let quota = Quota.policies
    static let tagKeysIgnoreCase = false
    static func notFound(_ arn: String) -> IdentityFailure { .notFound("Policy \(arn) was not found.") }
    static func alreadyExists(_ name: String) -> IdentityFailure {
        .alreadyExists("A policy called \(name) already exists. Duplicate names are not allowed.")
    }

    struct Version: Codable, Equatable, Sendable {
        let number: Int
        let createdAt: Int64
        let document: PolicyDocument
    }

    var name: String
    var path: String
    let id: String
    let createdAt: Int64
    let description: String?
    /// Oldest first.
    var versions: [Version]
    var defaultVersion: Int
    /// The highest version number ever assigned. Numbers are never reused.
    var newestVersion: Int
    @OmittedIfEmpty var tags: [IAMTag] = []
}

struct InstanceProfileRecord: NamedRecord, Taggable {
    static let kind = RowKind.instanceProfile
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.instanceProfiles }
    static let resourceType = "instance-profile"
    static let quota = Quota.instanceProfiles
    static let tagKeysIgnoreCase = false
    static func notFound(_ name: String) -> IdentityFailure { .notFound("Instance Profile \(name) cannot be found.") }
    static func alreadyExists(_ name: String) -> IdentityFailure {
        .alreadyExists("Instance Profile \(name) already exists.")
    }

    var name: String
    var path: String
    let id: String
    let createdAt: Int64
    /// The role's unique ID.
    var role: String?
    @OmittedIfEmpty var tags: [IAMTag] = []

    var references: [RecordReference] { role.map { [.instanceProfile($0)] } ?? [] }
}

struct OpenIDProviderRecord: Taggable {
    static let kind = RowKind.openIDProvider
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.openIDProviders }
    static let tagKeysIgnoreCase = false

    /// The URL without `https://` and without a trailing slash.
    let url: String
    let createdAt: Int64
    @OmittedIfEmpty var clientIDs: [String] = []
    @OmittedIfEmpty var thumbprints: [String] = []
    @OmittedIfEmpty var tags: [IAMTag] = []
    /// True if the provider's URL ends in a slash, otherwise nil. Stored separately from the URL, so that both
    /// spellings share one row.
    var hasTrailingSlash: Bool?

    var sortKey: SortKey { SortKey(url) }
    var lookupIDs: [String] { [url] }
}

/// The keys of an OpenID Connect provider. They have their own row, since nodes of a release without key support would
/// drop them when rewriting the provider.
struct ProviderKeysRecord: IdentityRecord {
    static let kind = RowKind.providerKeys
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.providerKeys }

    /// The provider's `url`, as stored in its record.
    let url: String
    /// The provider's creation time, so that a recreated provider does not inherit the old keys.
    let createdAt: Int64
    /// The public keys that verify the provider's tokens, as a JSON Web Key Set (RFC 7517).
    let keySet: String

    var sortKey: SortKey { SortKey(url) }
    var lookupIDs: [String] { [] }
}

/// Account-wide IAM settings.
struct AccountSettingsRecord: IdentityRecord {
    static let kind = RowKind.account
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.accountSettings }
    /// The key of the account's only record of this kind.
    static let sortKey = SortKey("account")

    var alias: String?
    /// Nil if the account is enabled.
    var isDisabled: Bool?

    var sortKey: SortKey { Self.sortKey }
    var lookupIDs: [String] { [] }
}

/// When an access key or a role was last used. Stored separately, since it changes often and does not affect
/// authorization.
struct LastUseRecord: IdentityRecord {
    static let kind = RowKind.lastUse
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { \.lastUses }

    /// The access key ID, or the role's unique ID.
    let id: String
    let use: LastUse

    var sortKey: SortKey { SortKey(id) }
    var lookupIDs: [String] { [id] }
}

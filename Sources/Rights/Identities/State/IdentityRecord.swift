/// An IAM record that is stored as one row of its account. Later releases read its JSON, so new members must be
/// optional and existing members must never change meaning.
protocol IdentityRecord: Codable, Equatable, Sendable {
    static var kind: RowKind { get }
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { get }

    /// The record's key, unique among the records of its kind.
    var sortKey: SortKey { get }
    /// Secondary keys by which the record can be looked up. The first never changes.
    var lookupIDs: [String] { get }
    /// The other records that this one refers to.
    var references: [RecordReference] { get }
    /// Bytes reserved so that the record can still grow when its account is full.
    var reservedByteCount: Int { get }
}

extension IdentityRecord {
    var references: [RecordReference] { [] }
    var reservedByteCount: Int { 0 }
}

/// The type of a row's record, stored as the first byte of the row's key. The values must never change.
enum RowKind: UInt8, CaseIterable, Sendable {
    case account = 1
    case user = 2
    case group = 3
    case role = 4
    case policy = 5
    case instanceProfile = 6
    case openIDProvider = 7
    case lastUse = 8
    case providerKeys = 9
    case grant = 10
    case grantRevocation = 11

    var recordType: any IdentityRecord.Type {
        switch self {
        case .account: AccountSettingsRecord.self
        case .user: UserRecord.self
        case .group: GroupRecord.self
        case .role: RoleRecord.self
        case .policy: PolicyRecord.self
        case .instanceProfile: InstanceProfileRecord.self
        case .openIDProvider: OpenIDProviderRecord.self
        case .lastUse: LastUseRecord.self
        case .providerKeys: ProviderKeysRecord.self
        case .grant: GrantRecord.self
        case .grantRevocation: GrantRevocation.self
        }
    }

    /// Whether rows of this kind affect authorization.
    var affectsAuthorization: Bool {
        switch self {
        case .user, .group, .role, .policy, .grant: true
        case .account, .instanceProfile, .openIDProvider, .lastUse, .providerKeys, .grantRevocation: false
        }
    }
}

/// A dependency of one record on another, identified by the other's unique ID.
enum RecordReference: Hashable, Sendable {
    /// A managed policy is attached.
    case attachment(String)
    /// A managed policy is a permissions boundary.
    case boundary(String)
    /// A user is in a group.
    case membership(String)
    /// A role is in an instance profile.
    case instanceProfile(String)
    /// A team approves requests under a grant. The team is identified by ``AccessGrant/Grantee/key(at:)``.
    case approvers(String)
}

// MARK: Traits shared by several record types

/// A record with a case-insensitive name and a path.
protocol NamedRecord: IdentityRecord {
    /// The resource type in ARNs, such as `user`.
    static var resourceType: String { get }
    static var quota: Quota { get }
    static func notFound(_ name: String) -> IdentityFailure
    static func alreadyExists(_ name: String) -> IdentityFailure

    var name: String { get set }
    var path: String { get set }
    var id: String { get }
    /// In seconds since 1970.
    var createdAt: Int64 { get }
}

extension NamedRecord {
    var sortKey: SortKey { SortKey(ignoringCase: name) }
    var lookupIDs: [String] { [id] }
}

/// A user, a group or a role.
protocol PolicyHolding: NamedRecord {
    /// The kind's name in AWS's messages, such as `user`.
    static var kindName: String { get }
    /// Maximum total characters of all inline policies, excluding whitespace.
    static var inlinePolicySizeMax: Int { get }
    static var attachmentQuota: Quota { get }

    var inlinePolicies: [InlinePolicy] { get set }
    /// Unique ids of managed policies.
    var attachedPolicies: [String] { get set }
    var managedGrants: [ManagedGrantMark] { get set }
}

extension PolicyHolding {
    static var resourceType: String { kindName }
    static func notFound(_ name: String) -> IdentityFailure {
        .notFound("The \(kindName) with name \(name) cannot be found.")
    }
}

/// A record that can have a permissions boundary: a user or a role.
protocol BoundaryHolding: PolicyHolding {
    /// Unique id of the managed policy that is its permissions boundary.
    var boundary: String? { get set }
}

extension BoundaryHolding {
    var policyReferences: [RecordReference] {
        attachedPolicies.map { .attachment($0) } + (boundary.map { [.boundary($0)] } ?? [])
    }
}

protocol Taggable: IdentityRecord {
    /// Whether tag keys are case-insensitive.
    static var tagKeysIgnoreCase: Bool { get }
    var tags: [IAMTag] { get set }
}

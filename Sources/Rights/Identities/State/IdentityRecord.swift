/// Something of an account that has a row of its own. Its JSON is what later releases read: members can be added, if they may be absent, and never
/// change their meaning.
protocol IdentityRecord: Codable, Equatable, Sendable {
    static var kind: RowKind { get }
    static var table: WritableKeyPath<AccountIdentities, Table<Self>> { get }

    /// Where it stands among the records of its kind; no two stand in one place.
    var place: Place { get }
    /// By which it is found too, the first for life.
    var ids: [String] { get }
    /// The other records that this one needs.
    var references: [Reference] { get }
    /// By how many bytes it may grow in an account that is full.
    var reservedByteCount: Int { get }
}

extension IdentityRecord {
    var references: [Reference] { [] }
    var reservedByteCount: Int { 0 }
}

/// What a row holds: the first byte of its key, for ever.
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

    var record: any IdentityRecord.Type {
        switch self {
        case .account: AccountRecord.self
        case .user: UserRecord.self
        case .group: GroupRecord.self
        case .role: RoleRecord.self
        case .policy: PolicyRecord.self
        case .instanceProfile: InstanceProfileRecord.self
        case .openIDProvider: OpenIDProviderRecord.self
        case .lastUse: LastUseRecord.self
        case .providerKeys: ProviderKeysRecord.self
        }
    }

    /// Whether rows of this kind decide who may do what.
    var decidesAccess: Bool {
        switch self {
        case .user, .group, .role, .policy: true
        case .account, .instanceProfile, .openIDProvider, .lastUse, .providerKeys: false
        }
    }
}

/// That one record needs another, by the other's unique id.
enum Reference: Hashable, Sendable {
    /// A managed policy grants something.
    case attachment(String)
    /// A managed policy is a permissions boundary.
    case boundary(String)
    /// A user is in a group.
    case membership(String)
    /// A role is in an instance profile.
    case profile(String)
}

// MARK: What several kinds have

/// A record with a name that is looked up without regard to case, and a path.
protocol NamedRecord: IdentityRecord {
    /// In ARNs: `user`.
    static var resourceType: String { get }
    static var quota: Quota { get }
    static func missing(_ name: String) -> IdentityFailure
    static func taken(_ name: String) -> IdentityFailure

    var name: String { get set }
    var path: String { get set }
    var id: String { get }
    /// In seconds since 1970.
    var createdAt: Int64 { get }
}

extension NamedRecord {
    var place: Place { Place(ignoringCase: name) }
    var ids: [String] { [id] }
}

/// A user, a group or a role.
protocol PolicyHolding: NamedRecord {
    /// As texts of AWS name the kind: `user`.
    static var word: String { get }
    /// Most characters of all inline policies together, white space not counted.
    static var inlinePolicySizeMax: Int { get }
    static var attachmentQuota: Quota { get }

    var inlinePolicies: [InlinePolicy] { get set }
    /// Unique ids of managed policies.
    var attachedPolicies: [String] { get set }
}

extension PolicyHolding {
    static var resourceType: String { word }
    static func missing(_ name: String) -> IdentityFailure { .missing("The \(word) with name \(name) cannot be found.") }
}

/// A user or a role.
protocol Bounded: PolicyHolding {
    /// Unique id of the managed policy that is its permissions boundary.
    var boundary: String? { get set }
}

extension Bounded {
    var policyReferences: [Reference] { attachedPolicies.map { .attachment($0) } + (boundary.map { [.boundary($0)] } ?? []) }
}

protocol Taggable: IdentityRecord {
    /// Whether two keys that differ in case only are one.
    static var tagKeysIgnoreCase: Bool { get }
    var tags: [Tag] { get set }
}

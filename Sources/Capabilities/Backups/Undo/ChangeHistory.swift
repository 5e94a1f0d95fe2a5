internal import CommandLine
internal import Operator
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// Names a secret or a parameter.
enum ItemID: Hashable, Sendable {
    case secret(SecretKey)
    case parameter(ParameterID)

    init(_ resource: ReplicatedResource) {
        switch resource {
        case .secret(let key, _): self = .secret(key)
        case .parameter(let id, _): self = .parameter(id)
        }
    }

    var kind: String { if case .secret = self { "secret" } else { "parameter" } }

    var account: AccountID {
        switch self {
        case .secret(let key): key.account
        case .parameter(let id): id.account
        }
    }

    var name: String {
        switch self {
        case .secret(let key): key.name.rawValue
        case .parameter(let id): id.name.displayName
        }
    }

    func hasPrefix(_ prefix: NameSelection) -> Bool {
        switch self {
        case .secret(let key): prefix.isPrefix(ofSecret: key.name.rawValue)
        case .parameter(let id): prefix.isPrefix(ofParameter: id.name.path)
        }
    }
}

extension ItemID {
    /// Omits the items that have been deleted.
    static func all(changedAfter time: Timestamp, in store: StateStore) throws -> [ItemID] {
        var items = try store.parameters.ids(changedAfter: time).map(ItemID.parameter)
        try store.secrets.forEachSecret { if $0.changedAt > time { items.append(.secret($0.key)) } }
        return items
    }
}

/// Which changes an undo covers.
struct UndoSelection: Sendable {
    var since: Timestamp
    /// Empty for all names.
    let prefixes: [NameSelection]
    /// Empty for all authors.
    let principals: [String]

    func includes(_ item: ItemID) -> Bool { prefixes.isEmpty || prefixes.contains(where: item.hasPrefix) }

    /// - Parameter author: The caller's ARN; nil if it is unknown.
    func includes(author: String?) -> Bool {
        principals.isEmpty || principals.contains { Self.matches(author: author, principal: $0) }
    }

    /// A role matches all its sessions.
    static func matches(author: String?, principal: String) -> Bool {
        author.map { !PrincipalName(principal).identities(of: $0).isEmpty } ?? false
    }
}

/// What happened to one secret or parameter.
struct ItemHistory<Saved> {
    /// The state to return to; nil if the item did not exist, or cannot be reached.
    var target: Saved?
    /// The state just before the item was deleted.
    var beforeDeletion: Saved?
    /// The state that would be the target if no rotation had followed. Known only in an undo of all authors.
    var beforeRotation: Saved?
    var summary = ChangeSummary()
}

struct ChangeSummary: Sendable {
    enum Reason: String {
        case unknownAuthor = "the author of its change is unknown"
        case rotated = "a rotation changed it"
        case rotatedAndOverwritten =
            "a rotation and a later value arrived together; --versions-only returns to the rotated value"
        case severalAuthors = "the changes of several authors arrived together; undo it without --principal"
        case arrivedLate = "a change that another region's clock dated before that time arrived after it, and is kept"
        case deletedElsewhere =
            "another region deleted it; 'conclave region replaced list' shows how long it can be restored"
        case notReplicated =
            "it was a replica, which keeps only labelled versions; restoring it needs a backup of either region"
        case created = "it was created since"
        case createdAndDeleted = "it was created and deleted since; 'snapshot restore-secret --at' restores it"
        case deleted = "it was deleted; restoring it needs a backup"
        case evicted = "its version of that time is evicted; restoring it needs a backup"
        case ambiguousVersion =
            "its versions were written together, as by a restore, so the value of that time is unknown; restoring it needs a backup"
        case noNewVersion = "it has changed, but has no new version; restoring it needs a backup"
        case clocksDisagree = "the clocks that dated its versions disagree about that time, so check its value"
        case noValue = "it had no value then"
    }

    /// Why the item is listed and left alone if there is no target, or if it equals its target.
    var reason: Reason?
    /// What the plan says about the value if the item is written.
    var valueNote: String?
    /// Who changed the item after the selected principal did.
    var laterAuthor: String?
    /// Whether a client created another item under the name.
    var isNameReused = false
    /// Whether a restore created the item again, and nothing else has changed it since.
    var isUnchangedSinceRecreation = false
    /// Whether the last change was a restore or an undo.
    var lastChangeWasRestore = false
    /// Whether it was changed only by deliveries, or by the cluster itself.
    var isOnlyReplicated = false
    /// Whether its deletion arrived in place of other changes, which may have narrowed its access.
    var mayLackLastChanges = false

    mutating func recordLaterChange(by author: String?) { laterAuthor = author ?? "an unknown author" }
}

/// The changes since a time, according to the backup or to the version history. Thread-safe.
protocol ChangeHistory: Sendable {
    var selection: UndoSelection { get }
    /// A copy of the cluster's current state. Its keyring also opens the earlier values.
    var currentState: StateStore { get }
    /// The items that have changed, in any order.
    var items: [ItemID] { get }

    /// The known authors of the changes to the selected names, whether or not they match the principal.
    func authors() throws -> Set<String>
    /// Nil unless the item was deleted while it was replicated between regions.
    func roleAtDeletion(of item: ItemID) -> RoleAtDeletion?
    func history(of key: SecretKey) throws -> ItemHistory<SavedSecret>
    func history(of id: ParameterID) throws -> ItemHistory<WholeParameter>
}

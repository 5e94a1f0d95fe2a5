/// Something that a file can declare.
protocol DeclaredItem: Codable, Equatable, Sendable {
    /// Identifies the item. Bytes, since `==` on strings equates different spellings of a team's name.
    var key: [UInt8] { get }
    /// Names the item in plans and errors.
    var label: String { get }
    /// The settings that can change while ``key`` stays the same. They hold no secret.
    var terms: [Field] { get }
}

/// An item of the cluster, and the names of the files that have applied it.
struct Managed<Item: DeclaredItem>: Codable, Equatable, Sendable {
    var item: Item
    var managedBy: [String] = []
}

/// One write. `old` is nil for a new item, and `new` is nil for a removal.
struct Change<Item: DeclaredItem>: Codable, Equatable, Sendable {
    var old: Managed<Item>?
    var new: Managed<Item>?

    var item: Item? { (new ?? old)?.item }
    var changesOnlyOwners: Bool { old?.item == new?.item }
    var replacesItem: Bool { old != nil && new != nil && !changesOnlyOwners }

    var summary: ChangeSummary {
        let label = item?.label ?? ""
        guard let new else { return ChangeSummary(action: .remove, item: label) }
        guard let old else {
            return ChangeSummary(action: .add, item: label, details: new.item.terms.map { "\($0.key): \($0.summary)" })
        }
        guard !changesOnlyOwners else {
            return ChangeSummary(action: new.managedBy.count > old.managedBy.count ? .adopt : .release, item: label)
        }
        let details = Field.differences(from: old.item.terms, to: new.item.terms)
        return ChangeSummary(action: .change, item: label, details: details.isEmpty ? ["its secret differs"] : details)
    }
}

/// A change as the command prints it.
struct ChangeSummary: Encodable, Equatable {
    enum Action: String, Encodable {
        case add, change, remove
        /// The item exists as declared, and the file begins to manage it.
        case adopt
        /// The file stops managing an item that another file still declares.
        case release
        /// The file would undo a revocation that names only other files, and now keeps it in force too.
        case keep
        /// The file gives back nothing of a revoked or narrowed grant.
        case forget
    }

    let action: Action
    let item: String
    var details: [String] = []
}

/// What a plan says besides its changes.
struct Remarks: Codable, Equatable, Sendable {
    struct Problem: Codable, Equatable, Sendable {
        /// The position among the file's grants, if the problem is about one.
        var grantIndex: Int?
        let message: String
    }

    /// Why the file cannot be applied to this cluster.
    var problems: [Problem] = []
    /// Why this caller, with these flags, cannot carry out the plan now. A dry run only warns of them.
    var blockers: [String] = []
    /// Differences between file and cluster that the plan leaves.
    var drift: [String] = []
    /// How many entries of ``drift`` are declared items that will not be in force as declared.
    var unappliedCount = 0
    /// What another file manages or none can declare, and therefore is no difference.
    var notes: [String] = []
    var warnings: [String] = []

    mutating func addUnapplied(_ item: some DeclaredItem, reason: String) {
        drift.append("\(item.label) \(reason)")
        unappliedCount += 1
    }

    mutating func add(_ other: Remarks) {
        problems += other.problems
        blockers += other.blockers
        drift += other.drift
        unappliedCount += other.unappliedCount
        notes += other.notes
        warnings += other.warnings
    }
}

internal import AccessGrants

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

extension Change {
    var summary: ChangeSummary {
        let label = item?.label ?? ""
        guard let new else { return ChangeSummary(action: .remove, item: label) }
        guard let old else {
            return ChangeSummary(action: .add, item: label, details: new.item.terms.map { "\($0.key): \($0.summary)" })
        }
        guard !changesOnlyOwners else {
            guard new.managedBy.count < old.managedBy.count else { return ChangeSummary(action: .adopt, item: label) }
            return ChangeSummary(
                action: .release, item: label, details: new.managedBy.map { "stays while the file '\($0)' declares it" }
            )
        }
        let details = Field.differences(from: old.item.terms, to: new.item.terms)
        return ChangeSummary(action: .change, item: label, details: details.isEmpty ? ["its secret differs"] : details)
    }
}

internal import AccessGrants
internal import Providers

/// The rules of ownership, which are the same for grants, providers and receivers.
struct Reconciler {
    let fileName: String
    /// Whether an item that has left the file is removed, as a grant always is.
    let prunes: Bool

    /// Returns the changes of the declared items in the file's order, and then the removals.
    func changes<Item>(from existing: [Managed<Item>], to declared: [Item], _ remarks: inout Remarks) -> [Change<Item>]
    {
        var undeclared = Dictionary(existing.map { ($0.item.key, $0) }) { first, _ in first }
        var changes: [Change<Item>] = []
        for item in declared {
            let old = undeclared.removeValue(forKey: item.key)
            let others = old?.managedBy.filter { $0 != fileName } ?? []
            let new = Managed(item: item, managedBy: (others + [fileName]).sorted())
            if let other = others.first, old?.item != item {
                remarks.problems.append(
                    .init(
                        message: "\(item.label) has other terms in the cluster, and the file '\(other)' manages it; "
                            + "use the same terms, or remove it from one of the files"))
            } else if others.count >= ManagedBy.countMax {
                remarks.problems.append(.init(message: "\(item.label) is in \(others.count) other files; leave it out"))
            } else if new != old {
                changes.append(Change(old: old, new: new))
            }
        }
        for old in existing where undeclared.removeValue(forKey: old.item.key) != nil {
            let others = old.managedBy.filter { $0 != fileName }
            if old.managedBy.isEmpty {
                remarks.drift.append("\(old.item.label) is in no file; declare it, or remove it by hand")
            } else if others != old.managedBy, prunes {
                changes.append(Change(old: old, new: others.isEmpty ? nil : Managed(item: old.item, managedBy: others)))
            } else if others != old.managedBy {
                remarks.drift.append("\(old.item.label) is no longer in the file; add --prune")
            } else {
                remarks.notes.append("only a file named '\(others[0])' can remove \(old.item.label)")
            }
        }
        return changes
    }
}

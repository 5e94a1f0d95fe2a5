internal import CommandLine
internal import Replicas
internal import State

/// The plan of an undo and, once it has run, its results. It contains no value.
struct UndoReport: Encodable {
    enum Result: String, Encodable {
        case done
        /// The item changed after the plan was made, and was left alone.
        case conflict
        /// The secret was recreated, and a client changed it before it had all its versions.
        case partial
        case failed
    }

    struct Item: Encodable {
        private enum CodingKeys: CodingKey { case kind, account, name, action, restores, notes, evicts, result, error }

        let id: ItemID
        let action: ItemPlan.Action
        let restores: [String]
        let notes: [String]
        let evicts: String?
        /// Whether the item is left alone until the operator gives `--kms-key`.
        var needsKeyChoice = false
        var result: Result?
        var error: String?

        func encode(to encoder: any Encoder) throws {
            var members = encoder.container(keyedBy: CodingKeys.self)
            try members.encode(id.kind, forKey: .kind)
            try members.encode(id.account.description, forKey: .account)
            try members.encode(id.name, forKey: .name)
            try members.encode(action, forKey: .action)
            try members.encode(restores, forKey: .restores)
            try members.encode(notes, forKey: .notes)
            try members.encodeIfPresent(evicts, forKey: .evicts)
            try members.encodeIfPresent(result, forKey: .result)
            try members.encodeIfPresent(error, forKey: .error)
        }
    }

    /// Changed or deleted items that another region owns. Only an undo in that region restores them.
    struct ChangedReplicas: Encodable {
        let primaryRegion: String
        let count: Int
    }

    let since: String
    /// `backup` or `versions`.
    let source: String
    var items: [Item] = []
    /// Nil if there are none.
    var changedReplicas: [ChangedReplicas]?
    /// The restored values that may have more readers than before. Nil if there are none.
    var differences: [Difference]?

    var writeCount: Int { items.count { $0.action != .leave } }

    func count(of result: Result) -> Int { items.count { $0.result == result } }

    /// Says what an undo that has run to its end has not restored; nil if it has restored all that it can.
    var failure: CommandFailure? {
        let again = "run this again with --since \(since)"
        let undecidedCount = items.count(where: \.needsKeyChoice)
        let changedCount = count(of: .conflict) + count(of: .partial)
        if count(of: .failed) > 0 {
            return CommandFailure(
                "the cluster refused \(count(of: .failed)) of the items; remove the cause, and \(again)")
        }
        if changedCount > 0 {
            return CommandFailure(
                "clients changed \(changedCount) of the items during the undo; for a new plan, \(again)")
        }
        guard undecidedCount > 0 else { return nil }
        return CommandFailure(
            "\(undecidedCount.counted("item")) with a changed KMS key \(undecidedCount == 1 ? "is" : "are") not restored; "
                + "\(again), and --kms-key earlier or --kms-key present")
    }

    var planText: String {
        let replicaLines = (changedReplicas ?? []).map {
            "Replicas that have changed since \(since): \($0.count). "
                + "To undo that, run this command in \($0.primaryRegion), the region of their primaries.\n"
        }.joined()
        guard items.isEmpty else { return itemsText + replicaLines }
        return replicaLines.isEmpty ? "Nothing to undo since \(since).\n" : replicaLines
    }

    private var itemsText: String {
        let rows = items.map { item in
            let restored = item.action == .revert ? [item.restores.joined(separator: ", ")] : []
            let details = restored + [item.evicts.map { "evicts version \($0)" }].compactMap { $0 } + item.notes
            return (item, item.action.rawValue, details.joined(separator: "; "))
        }
        let counts = [ItemPlan.Action.revert, .recreate, .leave].map { action in items.count { $0.action == action } }
        var widenings = DifferenceList(limit: DifferenceList.textItemsMax)
        for difference in differences ?? [] { widenings.append(difference) }
        return table("ACTION", rows) + widenings.text(title: "Restored values that may have new readers")
            + "\nBack to \(since): \(counts[0]) to revert, \(counts[1]) to recreate, \(counts[2]) left alone.\n"
    }

    var resultText: String {
        let rows = items.compactMap { item in
            item.error.map { (item, item.result?.rawValue ?? "", $0) }
        }
        return (rows.isEmpty ? "" : table("RESULT", rows) + "\n") + "Restored \(count(of: .done)) of \(writeCount).\n"
    }

    /// Shows accounts only if there are several.
    private func table(_ heading: String, _ rows: [(item: Item, status: String, details: String)]) -> String {
        let showsAccounts = items.contains { $0.id.account != items[0].id.account }
        return TextTable.text(
            [heading, "KIND"] + (showsAccounts ? ["ACCOUNT"] : []) + ["NAME", "DETAILS"],
            rows.map { item, status, details in
                [status, item.id.kind] + (showsAccounts ? [item.id.account.description] : []) + [item.id.name, details]
            })
    }
}

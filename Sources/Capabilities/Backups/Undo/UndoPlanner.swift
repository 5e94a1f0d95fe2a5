internal import KMS
internal import ParameterStore
internal import State

/// What an undo does with one item.
struct ItemPlan {
    enum Action: String, Encodable {
        /// Creates a deleted item again.
        case recreate
        /// Returns an existing item to its earlier state.
        case revert
        case leave
    }

    var action: Action
    /// What is restored, such as `value` or `label LIVE`.
    var restored: [String] = []
    /// Why the item is left alone, or what still differs afterwards.
    var notes: [String] = []
    /// The version that the version limit evicts.
    var evictedVersion: String?
    /// Throws `StoreFailure` if the cluster refuses a write.
    var write: (RestoreWriter) throws -> Void = { _ in }

    static func leave(_ reason: String) -> ItemPlan { ItemPlan(action: .leave, notes: [reason]) }
}

/// Compares each item with its earlier state. A plan depends only on the history and on `now`, so it is computed again
/// for the write instead of being kept in memory.
struct UndoPlanner: Sendable {
    static let reusedNameReason =
        "it was deleted, and its name is used again; 'snapshot restore-secret --as' restores it"

    let history: any ChangeHistory
    let selection: UndoSelection
    let now: Timestamp
    private let accounts: Set<AccountID>

    var store: StateStore { history.present }

    init(_ history: any ChangeHistory, _ selection: UndoSelection, at now: Timestamp) throws {
        self.history = history
        self.selection = selection
        self.now = now
        accounts = Set(try history.present.accounts())
    }

    /// - Returns: Nil if the item equals its earlier state, and needs no mention.
    func plan(for item: ItemID) throws -> ItemPlan? {
        guard accounts.contains(item.account) else { return .leave("its account is deleted") }
        switch item {
        case .secret(let key): return try plan(try history.history(of: key), using: planSecret)
        case .parameter(let id): return try plan(try history.history(of: id), using: planParameter)
        }
    }

    private func plan<Saved>(
        _ history: ItemHistory<Saved>, using compare: (Saved, ItemHistory<Saved>) throws -> ItemPlan
    )
        throws -> ItemPlan?
    {
        guard let target = history.target else { return history.facts.reason.map(ItemPlan.leave) }
        var plan: ItemPlan
        do { plan = try compare(target, history) } catch let refusal as ParameterRestoration.Refusal {
            return .leave(refusal.description)
        } catch let failure as KeyFailure {
            return .leave("its KMS key cannot be used: \(failure)")
        }
        guard plan.action != .leave else {
            plan.notes = [history.facts.reason].compactMap { $0 } + plan.notes
            return plan.notes.isEmpty ? nil : plan
        }
        if let author = history.facts.laterAuthor { return .leave("\(author) changed it later") }
        if history.facts.reason == ChangeFacts.rotationReason {
            plan.notes.append("it returns to its last rotated value")
        }
        if history.facts.endsWithRestore, plan.action == .revert {
            plan.notes.append("its last change was an undo or a restore")
        }
        return plan
    }

    private func planParameter(_ target: WholeParameter, _ history: ItemHistory<WholeParameter>) throws -> ItemPlan {
        let restoration = ParameterRestoration(target, keysIn: store, at: now)
        let present = try store.wholeParameter(target.id)
        guard present == nil || !history.facts.isNameReused else { return .leave(Self.reusedNameReason) }
        let plan =
            try present.map { try restoration.planRevert(of: $0, author: UndoSelection.author) }
            ?? restoration.planCreation(as: target.id, last: history.beforeDeletion ?? target)
        return ItemPlan(
            action: plan.restored.isEmpty ? .leave : present == nil ? .recreate : .revert, restored: plan.restored,
            // After a restore, the differences are the tags and policies that it took from the time of the deletion.
            notes: history.facts.isRestored && present != nil && plan.restored.isEmpty ? [] : plan.notes,
            evictedVersion: plan.evictedVersion.map { "\($0)" }
        ) { try $0.submit(plan, in: target.id.account) }
    }
}

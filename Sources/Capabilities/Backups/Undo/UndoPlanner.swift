internal import KMS
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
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
///
/// A plan leaves alone a deleted item whose name is used again, a recreated secret that has since lost its policy or
/// KMS key, replicas, and secrets whose rotation is under way. If a secret at the version limit has no version to
/// evict, AWSCURRENT moves back instead of being written again.
struct UndoPlanner: Sendable {
    static let replicaReason = "it is a replica, which follows its primary"
    static let reusedNameReason =
        "it was deleted, and its name is used again; 'snapshot restore-secret --as' restores it"

    let history: any ChangeHistory
    let now: Timestamp
    private let accounts: Set<AccountID>

    var store: StateStore { history.currentState }
    var selection: UndoSelection { history.selection }

    init(_ history: any ChangeHistory, at now: Timestamp) throws {
        self.history = history
        self.now = now
        accounts = Set(try history.currentState.accounts())
    }

    /// - Returns: Nil if the item equals its earlier state, and needs no mention.
    func plan(for item: ItemID) throws -> ItemPlan? {
        guard accounts.contains(item.account) else { return .leave("its account is deleted") }
        switch item {
        case .secret(let key):
            let record = try store.environment.read { try store.record(key, in: $0) }
            var plan = try plan(try history.history(of: key), exists: record != nil, using: planSecret)
            if plan?.action == .leave, let date = record?.deletion?.date {
                plan?.notes.append("it is still scheduled for deletion on \(date.rfc3339)")
            }
            return plan
        case .parameter(let id):
            let exists = try store.environment.read { try store.changeIndex(of: id, in: $0) } != nil
            return try plan(try history.history(of: id), exists: exists, using: planParameter)
        }
    }

    /// Counts the selected replicas that have changed or were deleted, whoever the author. It reads the current state,
    /// because a ``BackupHistory`` does not follow deliveries.
    func changedReplicas() throws -> [UndoReport.ChangedReplicas] {
        guard try !store.regions().isEmpty else { return [] }
        var itemsByRegion: [String: Set<ItemID>] = [:]
        func add(_ item: ItemID, from region: String?) {
            if let region, selection.includes(item) { itemsByRegion[region, default: []].insert(item) }
        }
        for item in try store.items(changedAfter: selection.since) { add(item, from: try primaryRegion(of: item)) }
        for replaced in try store.replacedSecrets() where replaced.replacedAt > selection.since {
            add(.secret(replaced.record.key), from: replaced.region)
        }
        try store.forEachReplacedParameter { replaced in
            if replaced.replacedAt > selection.since { add(.parameter(replaced.parameter.id), from: replaced.region) }
            return .continue
        }
        return itemsByRegion.sorted { $0.key < $1.key }.map { .init(primaryRegion: $0.key, count: $0.value.count) }
    }

    /// Returns nil unless the item is a replica of another region's.
    private func primaryRegion(of item: ItemID) throws -> String? {
        try store.environment.read { txn in
            let number =
                switch item {
                case .secret(let key): try store.record(key, in: txn)?.number
                case .parameter(let id): try store.parameterNumber(of: id, in: txn)
                }
            guard let number else { return nil }
            return try store.replication(of: number, in: txn)?.primaryRegion
        }
    }

    private func plan<Saved>(
        _ history: ItemHistory<Saved>, exists: Bool, using compare: (Saved, ItemHistory<Saved>) throws -> ItemPlan
    )
        throws -> ItemPlan?
    {
        if history.summary.reason == .created, !exists {
            return .leave(ChangeSummary.Reason.createdAndDeleted.rawValue)
        }
        guard let target = history.target else { return history.summary.reason.map { .leave($0.rawValue) } }
        var plan: ItemPlan
        do { plan = try compare(target, history) } catch let refusal as ParameterRestoration.Refusal {
            return .leave(refusal.description)
        } catch let failure as KeyFailure {
            return .leave("its KMS key cannot be used: \(failure)")
        }
        guard plan.action != .leave else {
            plan.notes = [history.summary.reason?.rawValue].compactMap { $0 } + plan.notes
            return plan.notes.isEmpty ? nil : plan
        }
        if let author = history.summary.laterAuthor { return .leave("\(author) changed it later") }
        if let note = history.summary.valueNote { plan.notes.append(note) }
        if history.summary.reason == .rotated {
            plan.notes.append("it returns to its last rotated value")
        }
        if history.summary.lastChangeWasRestore, plan.action == .revert {
            plan.notes.append("its last change was an undo or a restore")
        }
        return plan
    }

    private func planParameter(_ target: WholeParameter, _ history: ItemHistory<WholeParameter>) throws -> ItemPlan {
        guard try primaryRegion(of: .parameter(target.id)) == nil else { return .leave(Self.replicaReason) }
        let restoration = ParameterRestoration(target, keysIn: store, at: now)
        let current = try store.wholeParameter(target.id)
        guard current == nil || !history.summary.isNameReused else { return .leave(Self.reusedNameReason) }
        let plan =
            try current.map {
                try restoration.planRevert(
                    of: $0, author: UndoSelection.author, keepsKey: history.summary.isUnchangedSinceRecreation)
            }
            ?? restoration.planCreation(as: target.id, beforeDeletion: history.beforeDeletion ?? target)
        return ItemPlan(
            action: plan.restored.isEmpty ? .leave : current == nil ? .recreate : .revert, restored: plan.restored,
            // After a restore, the differences are the tags and policies that it took from the time of the deletion.
            notes: history.summary.isUnchangedSinceRecreation && current != nil && plan.restored.isEmpty
                ? [] : plan.notes,
            evictedVersion: plan.evictedVersion.map { "\($0)" }
        ) { try $0.submit(plan, in: target.id.account) }
    }
}

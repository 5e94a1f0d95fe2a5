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
    /// The attributes through which the restored value may have more readers than before.
    var widenedAttributes: [String] = []
    /// Set if the item has a state to return to.
    var arn: String?
    /// Whether the item is left alone until the operator gives `--kms-key`.
    var needsKeyChoice = false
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
/// KMS key, what another region owns, and secrets whose rotation is under way. It takes no value or item out of a KMS
/// key unless the operator has chosen. If a secret at the version limit has no version to evict, AWSCURRENT moves back
/// instead of being written again.
struct UndoPlanner: Sendable {
    static let replicaReason = "it is a replica, which follows its primary"
    static let reusedNameReason =
        "it was deleted, and its name is used again; 'snapshot restore-secret --as' restores it"

    let history: any ChangeHistory
    let now: Timestamp
    let keyChoice: KeyChoice?
    private let accounts: Set<AccountID>

    var store: StateStore { history.currentState }
    var selection: UndoSelection { history.selection }

    init(_ history: any ChangeHistory, at now: Timestamp, keyChoice: KeyChoice?) throws {
        self.keyChoice = keyChoice
        self.history = history
        self.now = now
        accounts = Set(try history.currentState.accounts())
    }

    /// - Returns: Nil if the item equals its earlier state, and needs no mention.
    func plan(for item: ItemID) throws -> ItemPlan? {
        guard accounts.contains(item.account) else { return .leave("its account is deleted") }
        let owner = try owningRegion(of: item)
        switch item {
        case .secret(let key):
            var history = try history.history(of: key)
            // Nothing has followed the last rotation, but what preceded it may still be undone.
            if history.target == nil, history.beforeRotation != nil, history.summary.reason == .rotated {
                history.target = try SavedSecret.load(key, in: store)
            }
            let record = try store.environment.read { try store.secrets.record(key, in: $0) }
            let isReplica = try owner != nil || isCrossAccountReplica(record, history)
            if isReplica, history.summary.isOnlyReplicated { return nil }
            var plan =
                isReplica ? .leave(Self.replicaReason) : try plan(history, exists: record != nil, using: planSecret)
            if plan?.action == .leave, let date = record?.deletion?.date {
                plan?.notes.append("it is still scheduled for deletion on \(date.rfc3339)")
            }
            plan?.arn = history.target?.secret.arn.description
            return plan
        case .parameter(let id):
            let history = try history.history(of: id)
            guard owner == nil else { return history.summary.isOnlyReplicated ? nil : .leave(Self.replicaReason) }
            let exists = try store.environment.read { try store.parameters.changeIndex(of: id, in: $0) } != nil
            var plan = try plan(history, exists: exists, using: planParameter)
            plan?.arn = id.arn(in: store.scope)
            return plan
        }
    }

    private func isCrossAccountReplica(_ record: SecretRecord?, _ history: ItemHistory<SavedSecret>) throws -> Bool {
        guard let record else { return (history.beforeDeletion ?? history.target)?.replicaRole == .crossAccountReplica }
        return try store.environment.read { try store.replicas.replicaRole(of: record, in: $0) } == .crossAccountReplica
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
        } catch let missing as KeyChoice.Missing {
            if let author = history.summary.laterAuthor { return .leave("\(author) changed it later") }
            return ItemPlan(action: .leave, notes: [missing.description], needsKeyChoice: true)
        } catch let failure as KeyFailure {
            return .leave("its KMS key cannot be used: \(failure)")
        }
        guard plan.action != .leave else {
            plan.notes = [history.summary.reason?.rawValue].compactMap { $0 } + plan.notes
            return plan.notes.isEmpty ? nil : plan
        }
        if let author = history.summary.laterAuthor { return .leave("\(author) changed it later") }
        if let note = history.summary.valueNote { plan.notes.append(note) }
        if history.summary.reason == .rotated, !plan.notes.contains(Self.keptLoginNote) {
            plan.notes.append("it returns to its last rotated value")
        }
        if history.summary.reason == .rotatedAndOverwritten {
            plan.notes.append(ChangeSummary.Reason.rotatedAndOverwritten.rawValue)
        }
        if history.summary.mayLackLastChanges, plan.action == .recreate {
            plan.notes.append("changes just before its deletion may not have reached this region")
            plan.widenedAttributes.append("last changes")
        }
        if history.summary.lastChangeWasRestore, plan.action == .revert {
            plan.notes.append("its last change was an undo or a restore")
        }
        return plan
    }

    private func planParameter(_ target: WholeParameter, _ history: ItemHistory<WholeParameter>) throws -> ItemPlan {
        let restoration = ParameterRestoration(target, keysIn: store, at: now, keyChoice: keyChoice)
        let current = try store.parameters.wholeParameter(target.id)
        guard current == nil || !history.summary.isNameReused else { return .leave(Self.reusedNameReason) }
        let plan =
            try current.map {
                try restoration.planRevert(
                    of: $0, author: SecretVersion.undoAuthor, keepsKey: history.summary.isUnchangedSinceRecreation)
            }
            ?? restoration.planCreation(as: target.id, beforeDeletion: history.beforeDeletion ?? target)
        return ItemPlan(
            action: plan.restored.isEmpty ? .leave : current == nil ? .recreate : .revert, restored: plan.restored,
            // After a restore, the differences are the tags and policies that it took from the time of the deletion.
            notes: history.summary.isUnchangedSinceRecreation && current != nil && plan.restored.isEmpty
                ? [] : plan.notes,
            widenedAttributes: plan.widenedAttributes, evictedVersion: plan.evictedVersion.map { "\($0)" }
        ) { try $0.submit(plan, in: target.id.account) }
    }
}

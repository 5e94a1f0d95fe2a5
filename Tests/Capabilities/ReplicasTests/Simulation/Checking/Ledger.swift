import LMDB

@testable import Replicas
@testable import Standby
@testable import State

/// What a cluster's history includes. A cluster with an older state starts with the knowledge of its snapshot.
struct Knowledge {
    /// By item ID: the values that the cluster has held, and those that their writers knew.
    var values: [String: Set<String>] = [:]
    /// The IDs of the keys whose revocation by a client has taken effect here.
    var revokedKeys: Set<String> = []
    /// The IDs of the items that have been here with their primary elsewhere.
    var followedItems: Set<String> = []
    /// By item ID: the regions that the primary has listed ever since they were in sync, or since it took over.
    var contacts: [String: Set<String>] = [:]
    /// The regions whose practice copy this cluster has accepted.
    var mistakenSuccessions: Set<String> = []
    /// By item ID: the clients' deletions that have taken effect here.
    var deletions: [String: Deletion] = [:]

    struct Deletion {
        /// The rank of the primary that was deleted.
        var rank: PromotionRank
        /// The regions that shared the item.
        var regions: Set<String>
    }
}

/// Observes every entry of every cluster, and checks the rules that must hold at all times.
final class Ledger {
    /// An applied entry. The cluster's view is the state after it.
    private struct Entry {
        let cluster: SimulatedCluster
        let before: ClusterContents
        let cause: Cause
        /// The cluster that delivered the entry, if any.
        let sender: SimulatedCluster?
    }

    /// An item or region as one cluster has it.
    struct Key: Hashable {
        let cluster: String
        let subject: String

        init(_ cluster: SimulatedCluster, _ subject: String) {
            self.cluster = cluster.name
            self.subject = subject
        }
    }

    /// Stands for the accounts where an item's name or ID is expected.
    static let accounts = "accounts"

    let network: SimulatedNetwork
    private(set) var violations: [Violation] = []
    var coverage: Set<String> = []
    private(set) var lastChangeAt: Int64 = 0
    /// The values that a client has deleted or written to a practice copy, or whose loss the operator has confirmed.
    var expendableValues: Set<String> = []
    /// The IDs of the items that a promotion, a detachment or a restore may have given a second primary.
    private(set) var forkedItems: Set<String> = []
    private(set) var detachedItems: Set<String> = []
    /// The root keys that were changed outside the home, which affects only that region.
    private(set) var localRootKeys: Set<String> = []

    /// By cluster name, for each recovered or reverted cluster.
    var setbacks: [String: Setback] = [:]

    /// Every content that an item has had as a primary.
    private var histories: [Key: [String]] = [:]
    /// By region: every ID and content that it has stored.
    private var storedContents: [String: Set<[String]>] = [:]
    /// How far each replica has come in a primary's history.
    private var positions: [[Key]: Int] = [:]
    /// For each value, the values of its item that its writer knew.
    private var ancestors: [String: Set<String>] = [:]
    private var acceptedLosses: [Key: [Difference]] = [:]
    private var historyIDs: [Key: UInt64] = [:]
    private var sessions: [Key: UInt64] = [:]

    init(network: SimulatedNetwork) { self.network = network }

    func report(_ violation: Violation) {
        guard !violations.contains(violation) else { return }
        network.scheduler.log("VIOLATION \(violation)")
        violations.append(violation)
    }

    func report(_ rule: Violation.Rule, _ text: String) { report(Violation(rule: rule, text: text)) }

    /// Records the losses that the operator of `cluster` accepts for its reconciliation with `region`.
    func recordPlan(_ differences: [Difference], in cluster: SimulatedCluster, with region: String) {
        network.scheduler.log(
            "plan in \(cluster.name) with \(region): \(differences.map { "\($0.text) \($0.effects)" })")
        acceptedLosses[Key(cluster, region), default: []] += differences
    }

    private func isPlanned(_ effect: Difference.Effect, of item: Item, by entry: Entry) -> Bool {
        guard let sender = entry.sender else { return false }
        // The primary may have moved on since the receiver's own plan.
        let keys = [Key(sender, entry.cluster.region)] + RegionWorld.regions.map { Key(entry.cluster, $0) }
        // A restored replica may hold an ancestor of the version that the plan named. A secret's version ID is its
        // value, and a parameter's content starts with its version number.
        func coversValue(_ version: String) -> Bool {
            if let named = Int(version), let held = Int(item.content.prefix { $0 != "=" }) { return named >= held }
            return item.currentValue.flatMap { ancestors[version]?.contains($0) } == true
        }
        return keys.flatMap { acceptedLosses[$0] ?? [] }.contains {
            $0.name.contains(item.name) && $0.effects.contains(effect)
                && (effect != .valueLost || $0.versions?.contains(where: coversValue) == true)
        }
    }

    func recordFork(of cluster: SimulatedCluster) {
        forkedItems.formUnion(cluster.view.items.values.map(\.id) + [Self.accounts])
    }

    /// Starts to observe a cluster whose first entries are applied.
    func observe(_ cluster: SimulatedCluster) throws {
        try cluster.view.update(from: cluster.store)
        for item in cluster.view.items.values { remember(item, in: cluster) }
        try recordSetback(of: cluster)
        if !cluster.isFounding, !cluster.isPracticeCopy { recordFork(of: cluster) }
        if case .olderDisks = cluster.origin {
            // The disks have the sessions and history IDs that were current when they were saved.
            for record in try cluster.store.replicas.regions() {
                sessions[Key(cluster, record.region.name)] = record.session
                historyIDs[Key(cluster, record.region.name)] = record.remoteHistoryID
            }
        }
        cluster.log.didApply = { [self] mutation, outcome in
            do {
                let cause = Cause(mutation.command)
                if cause.kind == .handover, outcome.regionAnswer != nil {
                    cluster.acceptedHandovers.append(mutation.command)
                }
                try check(cause, outcome, in: cluster)
            } catch {
                report(.noUnlistedLoss, "\(cluster.name) cannot be read: \(error)")
            }
        }
    }

    private func check(_ cause: Cause, _ outcome: Outcome, in cluster: SimulatedCluster) throws {
        let sender = cause.session.flatMap { network.senders[$0] }
        let entry = Entry(cluster: cluster, before: cluster.view, cause: cause, sender: sender)
        try cluster.view.update(from: cluster.store)
        checkSession(of: entry, outcome)
        try checkQueue(after: entry)
        if cause.recordsRevert { try checkRevert(of: cluster) }
        try checkUncomparedRegions(of: cluster)
        try checkNewHistory(after: entry)
        if cause.kind == .succession, outcome == .done { try checkSuccession(after: entry) }
        // A repair would hide a mistake of the deliveries.
        if cause.isRepair, forkedItems.isEmpty { report(.equalRegions, "\(cluster.name) must repair a replica") }
        if let region = cause.rejectingRegion { checkRejection(of: cluster, by: region) }
        if cause.beginsHandover, outcome == .done { checkDrain(of: cluster) }
        guard cluster.view != entry.before else { return }
        lastChangeAt = network.scheduler.milliseconds
        coverage.insert(cause.kind.rawValue)
        checkAccounts(after: entry)
        for name in ClusterContents.names {
            let (old, new) = (entry.before.items[name], cluster.view.items[name])
            guard old != new else { continue }
            log(entry, new?.summary ?? "\(name) is gone")
            if let old {
                checkWriter(of: old, in: entry)
                recordDeletion(of: old, in: entry)
                try checkLoss(of: old, in: entry)
                checkReversion(of: old, in: entry)
            }
            if let new {
                if cause.kind == .recovery { forkedItems.insert(new.id) }
                remember(new, in: cluster)
                checkRole(of: new, after: entry)
                if old?.id != new.id { checkReturn(of: new, in: entry) }
                if !new.isPrimary, old?.content != new.content { checkOrder(of: new, after: entry) }
            }
        }
    }

    private func log(_ entry: Entry, _ text: String) {
        let source = entry.sender.map { " from \($0.name)" } ?? ""
        network.scheduler.log(
            "\(entry.cluster.name) #\(entry.cluster.log.entries.count) \(entry.cause.kind.rawValue)\(source): \(text)")
    }

    private func remember(_ item: Item, in cluster: SimulatedCluster) {
        let key = Key(cluster, item.id)
        if item.isPrimary, histories[key]?.last != item.content { histories[key, default: []].append(item.content) }
        let contacts = cluster.knowledge.contacts[item.id] ?? []
        cluster.knowledge.contacts[item.id] = Set(
            item.replicas.filter { $0.status == .inSync || contacts.contains($0.region) }.map(\.region))
        if !item.isPrimary { cluster.knowledge.followedItems.insert(item.id) }
        storedContents[cluster.region, default: []].insert([item.id, item.content])
        let known = cluster.knowledge.values[item.id] ?? []
        for value in item.values.subtracting(known) {
            if ancestors[value] == nil {
                ancestors[value] = known.union([value])
                if cluster.isPracticeCopy { expendableValues.insert(value) }
            }
            cluster.knowledge.values[item.id, default: []].formUnion(ancestors[value] ?? [])
        }
    }

    // MARK: Delivery

    private func checkQueue(after entry: Entry) throws {
        guard let region = entry.cause.region else { return }
        let store = entry.cluster.store
        for name in ClusterContents.names {
            guard let item = entry.cluster.view.items[name], entry.cause.deliveredNumbers.contains(item.number),
                item.replica(in: region) != nil,
                storedContents[region]?.contains([item.id, item.content]) != true,
                try store.environment.read({ try store.replicas.deliveryRow(to: region, item.number, in: $0) }) == nil
            else { continue }
            report(.queue, "\(entry.cluster.name) no longer queues \(item.summary), which \(region) has never stored")
        }
    }

    /// After a restore of either side, every replica that differs must be queued again.
    private func checkNewHistory(after entry: Entry) throws {
        let cluster = entry.cluster
        guard let id = entry.cause.historyID, let region = entry.cause.region,
            historyIDs.updateValue(id, forKey: Key(cluster, region)) != id, let other = network[region]
        else { return }
        for item in ClusterContents.names.compactMap({ cluster.view.items[$0] }) {
            guard item.replica(in: region)?.status == .inSync, other.view[item]?.content != item.content,
                try cluster.store.environment.read({
                    try cluster.store.replicas.deliveryRow(to: region, item.number, in: $0)
                })
                    == nil
            else { continue }
            report(.equalRegions, "\(cluster.name) does not queue \(item.id), which differs in \(other.name)")
        }
    }

    private func checkDrain(of cluster: SimulatedCluster) {
        guard let target = cluster.view.fenceTarget else { return }
        for item in ClusterContents.names.compactMap({ cluster.view.items[$0] })
        where item.replica(in: target) != nil && storedContents[target]?.contains([item.id, item.content]) != true {
            report(.switchOver, "\(cluster.name) begins its handover before \(target) has \(item.summary)")
        }
    }

    private func checkSession(of entry: Entry, _ outcome: Outcome) {
        let cluster = entry.cluster
        if case .session(let number, _)? = outcome.regionAnswer, let region = entry.cause.region {
            sessions[Key(cluster, region)] = number
        }
        guard let sender = entry.sender else { return }
        let isCurrent = sessions[Key(cluster, sender.region)] == entry.cause.session
        if !isCurrent { coverage.insert("endedSession") }
        if case .failed = outcome, cluster.view == entry.before { return }
        if !isCurrent { report(.sessions, "\(cluster.name) accepts an ended session of \(sender.name)") }
        if sender.lineage.resumedRegions?.contains(cluster.region) == false, !mayHaveSentBeforeRevert(sender) {
            report(.copyChangesNothing, "\(sender.name) delivers to \(cluster.name) before it is resumed")
        }
    }

    private func checkSuccession(after entry: Entry) throws {
        let cluster = entry.cluster
        guard let timeline = entry.cause.acceptedTimeline,
            let successor = network.clusters.last(where: {
                $0.region == entry.cause.region && $0.timelines.contains(timeline)
            })
        else { return }
        log(entry, "accepts \(successor.name)")
        coverage.insert(entry.cause.kind.rawValue)
        recordFork(of: successor)
        // A successor can repeat only the handover during which its snapshot was saved.
        let epoch = try successor.store.standby.activeSwitchOver().flatMap { $0.hasBegunHandover ? $0.epoch : nil }
        cluster.acceptedHandovers.removeAll {
            guard case .takeOver(let source, _, let handover)? = $0.value as? SwitchOverCommand else { return false }
            return source == successor.region && handover.epoch != epoch
        }
        if successor.isPracticeCopy { cluster.knowledge.mistakenSuccessions.insert(successor.region) }
        if successor.lineage.resumedRegions == [], timeline == successor.timelines.last {
            report(.succession, "\(cluster.name) accepts \(successor.name) without its operator's word")
        }
        guard successor.isPracticeCopy, let original = network[successor.region],
            try original.store.timeline().isActive,
            try cluster.store.replicas.succession(ofRegion: original.region).predecessors.last?.timeline
                == original.timelines.last,
            network.wasReliable(between: cluster, and: original)
        else { return }
        report(.succession, "\(cluster.name) accepts \(successor.name) while \(original.name) answers")
    }

    private func checkRejection(of cluster: SimulatedCluster, by region: String) {
        let hasRival = network.clusters.contains {
            $0.region == region && $0.knowledge.mistakenSuccessions.contains(cluster.region)
        }
        guard !cluster.isPracticeCopy, !hasRival else { return }
        // A late request makes a lost original look alive. The operator then repeats the resume.
        if let heardAt = network.lastRequestsOfStopped[[cluster.region, region]],
            network.scheduler.milliseconds - heardAt < 2 * SimulatedNetwork.delayMillisecondsMax
        {
            return
        }
        report(.succession, "\(region) rejects \(cluster.name), although it has accepted no other living cluster")
    }

    // MARK: Items

    private func checkWriter(of old: Item, in entry: Entry) {
        let cluster = entry.cluster
        let new = cluster.view[old]
        guard entry.cause.kind == .write else {
            if let new, new.isPrimary, new.content != old.content, entry.cause.kind != .recovery {
                report(.oneWriter, "\(cluster.name) has \(new.summary) without a write")
            }
            // Only a takeover makes an older value current again.
            if entry.cause.kind == .recovery, new?.epoch == old.epoch, let taken = new?.currentValue,
                let current = old.currentValue, taken != current, ancestors[current]?.contains(taken) == true
            {
                report(.noStepBack, "\(cluster.name) takes the older \(taken) in place of \(current) of \(old.id)")
            }
            return
        }
        if !old.isPrimary { report(.oneWriter, "\(cluster.name) accepts a write to \(old.summary)") }
        if let target = entry.before.fenceTarget, old.replica(in: target) != nil {
            report(.switchOver, "\(cluster.name) accepts a write to \(old.id) behind its fence")
        }
        // Removing a former primary as a replica makes it independent.
        if let new,
            old.replicas.contains(where: { $0.conflictPolicy == .takeOver && new.replica(in: $0.region) == nil })
        {
            detachedItems.insert(old.id)
        }
    }

    private func recordDeletion(of old: Item, in entry: Entry) {
        let cluster = entry.cluster
        guard cluster.view[old] == nil else { return }
        if entry.cause.kind == .write {
            // No earlier plan excuses the return of this deletion.
            for key in acceptedLosses.keys where key.cluster == cluster.name {
                acceptedLosses[key]?.removeAll { $0.name.contains(old.name) && $0.effects == [.deletionReverted] }
            }
            expendableValues.formUnion(cluster.knowledge.values[old.id] ?? [])
            cluster.knowledge.deletions[old.id] = Knowledge.Deletion(
                rank: PromotionRank(promotionEpoch: old.epoch, region: cluster.region),
                regions: Set(old.replicas.map(\.region) + [cluster.region]))
        } else {
            cluster.knowledge.deletions[old.id] = entry.sender?.knowledge.deletions[old.id]
        }
    }

    private func checkRole(of item: Item, after entry: Entry) {
        let cluster = entry.cluster
        guard let old = entry.before[item] else { return }
        if old.origin != nil, item.origin != nil, item.epoch < old.epoch {
            report(.epochs, "\(item.id) in \(cluster.name) goes back from epoch \(old.epoch) to \(item.epoch)")
        }
        guard item.isPrimary, !old.isPrimary else { return }
        let kind = entry.cause.kind
        if kind == .promotion || kind == .handover, item.epoch <= old.epoch {
            report(
                .epochs, "\(cluster.name) takes \(item.id) over from epoch \(old.epoch) with epoch \(item.epoch)")
        }
        cluster.knowledge.contacts[item.id] = Set(item.replicas.map(\.region))
        if kind == .promotion || kind == .detachment { forkedItems.insert(item.id) }
        if old.origin == nil, entry.sender?.knowledge.deletions[item.id]?.regions.contains(cluster.region) == true,
            !detachedItems.contains(item.id)
        {
            report(.staysRevoked, "the deletion of \(item.id) makes it a primary in \(cluster.name)")
        }
        if kind == .detachment || old.origin == nil { detachedItems.insert(item.id) }
        let primaries = network.production.filter { $0.view[item]?.isPrimary == true }
        if primaries.count > 1, !forkedItems.contains(item.id) {
            report(.oneWriter, "\(item.id) has the primaries \(primaries.map(\.name))")
        }
        if kind == .handover, let former = entry.sender?.view[item], former.isPrimary, former.epoch < item.epoch,
            !detachedItems.contains(item.id)
        {
            report(.switchOver, "\(cluster.name) takes over while its source has \(former.summary)")
        }
        if kind == .handover, let source = entry.sender, let last = histories[Key(source, item.id)]?.last,
            last != item.content
        {
            report(
                .switchOver, "\(cluster.name) takes over \(item.summary), but \(source.name) had \(last)")
        }
    }

    private func checkOrder(of item: Item, after entry: Entry) {
        guard let sender = entry.sender else {
            return report(.noStepBack, "\(item.id) changes in \(entry.cluster.name) without a delivery")
        }
        // Tags may revoke access, so they overtake a value that cannot be delivered (regions.md R9).
        let isTagsOnly = entry.cause.blockedNames.contains(item.name) && entry.before[item]?.values == item.values
        func tags(_ content: String) -> [Substring] { content.split(separator: " ").filter { $0.hasPrefix("k=") } }
        let pair = [Key(sender, item.id), Key(entry.cluster, item.id)]
        let position = histories[pair[0]]?[(positions[pair] ?? 0)...].firstIndex {
            isTagsOnly ? tags($0) == tags(item.content) : $0 == item.content
        }
        guard let position else {
            return report(
                .noStepBack, "\(entry.cluster.name) has \(item.summary), which is no later state of \(sender.name)")
        }
        positions[pair] = position
        coverage.insert(ClusterContents.secretNames.contains(item.name) ? "secretReplica" : "parameterReplica")
    }

    /// A replica has only labelled versions, so it may drop a value that its primary has knowingly replaced.
    private func checkLoss(of old: Item, in entry: Entry) throws {
        guard !entry.cluster.isPracticeCopy else { return }
        var lost = old.values.subtracting(expendableValues).subtracting(entry.sender?.knowledge.values[old.id] ?? [])
        for cluster in network.production { lost.subtract(cluster.view.items[old.name]?.values ?? []) }
        for cluster in network.production where !lost.isEmpty { lost.subtract(try cluster.store.replacedValues()) }
        guard !lost.isEmpty else { return }
        report(
            .noUnlistedLoss, "\(entry.cluster.name) drops the last copy of \(lost.sorted()) of \(old.id)")
    }

    /// A restored primary may replace a current value that it never knew only if a plan has said so.
    private func checkReversion(of old: Item, in entry: Entry) {
        guard let sender = entry.sender, let origin = old.origin, origin.region == sender.region,
            origin.position != .unknown, let value = old.currentValue, !expendableValues.contains(value),
            let new = entry.cluster.view[old], new.currentValue != value, new.epoch == old.epoch,
            sender.knowledge.values[old.id]?.contains(value) != true, !isPlanned(.valueLost, of: old, by: entry)
        else { return }
        report(.noUnlistedLoss, "\(sender.name) reverts \(value) of \(old.id) in \(entry.cluster.name) without a plan")
    }

    /// A detached item is another one with the same ID, and may take the deleted one's name.
    private func checkReturn(of item: Item, in entry: Entry) {
        let cluster = entry.cluster
        guard let deletion = cluster.knowledge.deletions.removeValue(forKey: item.id), let sender = entry.sender,
            deletion.regions.contains(sender.region), !detachedItems.contains(item.id),
            !isPlanned(.deletionReverted, of: item, by: entry)
        else { return }
        // A third region follows a promotion even if it was ahead (regions.md R3).
        if deletion.rank.region != cluster.region, let rank = item.origin?.rank, rank > deletion.rank { return }
        report(.staysRevoked, "\(sender.name) brings the deleted \(item.id) back to \(cluster.name)")
    }

    // MARK: Accounts

    private func checkAccounts(after entry: Entry) {
        let cluster = entry.cluster
        let (old, new) = (entry.before, cluster.view)
        guard old.activeKeys != new.activeKeys || old.home != new.home else { return }
        log(
            entry,
            "accounts of \(new.home?.region ?? "nobody"), epoch \(new.home?.promotionEpoch ?? 0): \(new.activeKeys.sorted())"
        )

        if entry.cause.kind == .promotion { forkedItems.insert(Self.accounts) }
        let homes = network.production.filter { $0.view.home?.region == $0.region }
        if homes.count > 1, !forkedItems.contains(Self.accounts) {
            report(.oneWriter, "the accounts have the homes \(homes.map(\.name))")
        }
        if entry.cause.kind == .write, let home = old.home, home.region != cluster.region || old.fenceTarget != nil {
            report(
                .oneWriter, "\(cluster.name) changes accounts that are fenced or have another home")
        }
        if entry.cause.isRootKeyChange, let home = old.home, home.region != cluster.region {
            localRootKeys.formUnion(new.activeKeys.subtracting(old.activeKeys))
            if !home.isTakenOver { localRootKeys.formUnion(old.activeKeys.subtracting(new.activeKeys)) }
        }
        checkRevocations(after: entry)
    }

    private func checkRevocations(after entry: Entry) {
        let cluster = entry.cluster
        let (old, new) = (entry.before.activeKeys, cluster.view.activeKeys)
        for key in new.intersection(cluster.knowledge.revokedKeys).sorted() {
            report(.staysRevoked, "\((entry.sender ?? cluster).name) revives \(key) in \(cluster.name)")
        }
        // A key may also vanish because a new home has never had it, which is no revocation.
        let revoked = entry.sender?.knowledge.revokedKeys ?? (entry.cause.kind == .recovery ? [] : old)
        cluster.knowledge.revokedKeys.formUnion(old.subtracting(new).intersection(revoked))
    }
}

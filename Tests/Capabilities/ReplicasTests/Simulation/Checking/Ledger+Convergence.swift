import Operator

@testable import Replicas
@testable import State

/// The rules that must hold once the faults have ended and the queues are empty.
extension Ledger {
    private static let orphanCodes = ["standby-replica-orphaned", "switch-over-no-primary"]
    /// The findings whose fix is a person's choice between two items. `checkStatus` verifies their causes.
    private static let conflictCodes = ["replica-failed", "standby-replica-failed", "standby-name-conflict"]

    func differences() throws -> [Violation] {
        var violations: [Violation?] = [checkHomes()]
        for cluster in network.production {
            for item in ClusterContents.names.compactMap({ cluster.view.items[$0] }) {
                violations += item.replicas.map { checkStatus(of: $0, of: item, in: cluster) }
                violations += [try checkPrimary(of: item, in: cluster), checkSinglePrimary(of: item)]
            }
            violations +=
                checkKeys(of: cluster) + (try checkStandbyRules(of: cluster)) + (try checkFindings(of: cluster))
        }
        return violations.compactMap { $0 }
    }

    /// Checks that both sides know of each rejoin that is due.
    func checkSupersededPrimaries() {
        for cluster in network.production {
            for item in ClusterContents.names.compactMap({ cluster.view.items[$0] }) {
                guard let region = item.replication?.successor?.region, let successor = network[region],
                    let replica = successor.view[item]?.replica(in: cluster.region),
                    replica.status != .failed(.superseded)
                else { continue }
                report(Violation(rule: .superseded, text: comparison(of: item, in: cluster, with: successor)))
            }
        }
    }

    private func comparison(of item: Item, in cluster: SimulatedCluster, with other: SimulatedCluster) -> String {
        "\(cluster.name) has \(item.summary), but \(other.name) has \(other.view.items[item.name]?.summary ?? "nothing")"
    }

    private func checkFindings(of cluster: SimulatedCluster) throws -> [Violation?] {
        var problems = try cluster.findings().map(\.code).filter {
            !(Self.orphanCodes + Self.conflictCodes).contains($0)
        }.sorted()
        if try cluster.store.activeSwitchOver() != nil { problems.append("a switch-over") }
        if cluster.view.home == nil { problems.append("accounts without a home") }
        let isAwaiting = cluster.view.items.values.contains { item in
            item.replicas.contains { awaitsDetached($0, of: item) }
        }
        return problems.map {
            Violation(
                rule: .adviceWorks, text: "\(cluster.name) still has \($0)",
                knownFault: isAwaiting && $0 == "region-not-rejoined" ? .detachedPredecessorIsStillAwaited : nil)
        }
    }

    private func awaitsDetached(_ replica: SecretReplication.Replica, of item: Item) -> Bool {
        replica.status == .failed(.superseded) && replica.conflictPolicy != .takeOver && detachedItems.contains(item.id)
            && network[replica.region]?.view[item]?.isPrimary != false
    }

    // MARK: Items

    /// Checks that an operator's rule has given a replica to each item that was created in its region.
    private func checkStandbyRules(of cluster: SimulatedCluster) throws -> [Violation?] {
        let items = ClusterContents.names.compactMap { cluster.view.items[$0] }.filter {
            $0.name.contains("ruled") && !cluster.knowledge.followedItems.contains($0.id)
        }
        return try cluster.store.standbyRecords(.outgoing).filter { !$0.hasSkippedBackfill }.flatMap { record in
            items.filter { $0.replica(in: record.region) == nil }.map {
                Violation(
                    rule: .progress, text: "\(cluster.name) has \($0.summary), despite its rule for \(record.region)")
            }
        }
    }

    private func checkSinglePrimary(of item: Item) -> Violation? {
        let primaries = network.production.filter { $0.view[item]?.isPrimary == true }
        guard primaries.count > 1, !detachedItems.contains(item.id) else { return nil }
        // A takeover needs the former primary to list the new one as a replica.
        let isUnlisted = primaries.contains { one in
            primaries.contains { $0 !== one && one.view[item]?.replica(in: $0.region) == nil }
        }
        return Violation(
            rule: .oneWriter, text: "\(item.id) keeps the primaries \(primaries.map(\.name))",
            knownFault: isUnlisted && forkedItems.contains(item.id) ? .unlistedPrimariesNeverCompareEpochs : nil)
    }

    /// Checks that the status of a replica tells the truth.
    private func checkStatus(of replica: SecretReplication.Replica, of item: Item, in cluster: SimulatedCluster)
        -> Violation?
    {
        guard let other = network[replica.region] else { return nil }
        let copy = other.view[item]
        let follows = copy?.origin?.region == cluster.region
        // A parameter's replica has its whole history.
        let hasHistory = ClusterContents.secretNames.contains(item.name) || item.values.isSubset(of: copy?.values ?? [])
        let isTrue =
            switch replica.status {
            case .inSync: follows && copy?.content == item.content && hasHistory
            case .failed(.nameTaken): !follows
            case .failed(.superseded): copy?.replication?.successor?.region == cluster.region

            default: false
            }
        guard !isTrue else { return nil }
        var fault = stalePracticeData(named: item.name, in: other)
        if replica.status == .failed(.noAccount) {
            fault =
                cluster.knowledge.hasRejoinedEarly || other.knowledge.hasRejoinedEarly
                ? .earlyRejoinLeavesAccountWritable : checkHomes()?.knownFault
        } else if awaitsDetached(replica, of: item) {
            fault = .detachedPredecessorIsStillAwaited
        } else if !follows, let rival = copy?.origin.flatMap({ network[$0.region]?.view[item] }), rival.isPrimary,
            rival.replica(in: cluster.region) == nil, forkedItems.contains(item.id)
        {
            fault = .unlistedPrimariesNeverCompareEpochs
        }
        return Violation(rule: .equalRegions, text: comparison(of: item, in: cluster, with: other), knownFault: fault)
    }

    /// Checks that a replica has a primary that knows of it. After a recovery or detachment, a finding will do.
    private func checkPrimary(of item: Item, in cluster: SimulatedCluster) throws -> Violation? {
        guard let region = item.replication?.primaryRegion, let other = network[region],
            other.view[item]?.replica(in: cluster.region) == nil
        else { return nil }
        if forkedItems.contains(item.id) || other.isRestored,
            try cluster.findings().contains(where: {
                Self.orphanCodes.contains($0.code) && $0.subject.contains(item.name)
            })
        {
            return nil
        }
        return Violation(
            rule: .equalRegions, text: comparison(of: item, in: cluster, with: other),
            knownFault: stalePracticeData(named: item.name, in: cluster)
                ?? cause(ofOrphan: item, in: cluster, following: other))
    }

    private func cause(ofOrphan item: Item, in cluster: SimulatedCluster, following other: SimulatedCluster)
        -> KnownFault?
    {
        guard let origin = item.origin else { return nil }
        // One side was restored, and these two clusters have never exchanged the item.
        if cluster.isRestored || other.isRestored, lastSenders[Key(cluster, item.name)] !== other {
            // The product reports a rule's replica, unless the region that it asks has a replica itself.
            if !origin.isRuleReplica || other.knowledge.followedItems.contains(item.id) {
                return .restoreLeavesUnreportedOrphan
            }
        }
        guard other.knowledge.cededItems.contains(item.id) else {
            return origin.requestIndex == 0 && detachedItems.contains(item.id)
                ? .rejoinFollowsPrimaryThatRemovedIt : nil
        }
        let claimant = network.production.first {
            $0.view[item]?.replica(in: cluster.region)?.conflictPolicy == .takeOver
        }
        guard let claimant else {
            let followEachOther = other.view[item]?.origin?.region == cluster.region
            return followEachOther ? nil : .takeoverStrandsThirdReplica
        }
        return origin.otherReplicas.contains { $0.region == claimant.region } ? nil : .replicaRefusesUnlistedSuccessor
    }

    // MARK: Accounts

    private func checkHomes() -> Violation? {
        let homes = network.production.compactMap(\.view.home)
        guard Set(homes.map(\.region)).count > 1 else { return nil }
        let isForgotten = homes.contains { home in
            guard let named = network[home.region], let own = named.view.home else { return false }
            return named.isRestored && own.rank < home.rank
        }
        return Violation(
            rule: .oneWriter, text: "\(network.production.map(\.name)) name the homes \(homes.map(\.region))",
            knownFault: isForgotten ? .restoreForgetsTakeover : nil)
    }

    private func checkKeys(of cluster: SimulatedCluster) -> [Violation?] {
        guard let region = cluster.view.home?.region, let home = network[region], home.view.home?.region == region
        else { return [] }
        return cluster.view.activeKeys.symmetricDifference(home.view.activeKeys).sorted().map { key in
            // The follower knows more about the key than its home does.
            let isAhead =
                !home.view.inactiveRootKeys.contains(key)
                && (cluster.view.activeKeys.contains(key) || cluster.view.inactiveRootKeys.contains(key))
            var violation = Violation(
                rule: .equalRegions, text: "\(key) works in only one of \(cluster.name) and its home \(home.name)")
            if cluster.knowledge.hasRejoinedEarly {
                violation.knownFault = .earlyRejoinLeavesAccountWritable
            } else if key.hasPrefix("ROOT"), isAhead, forkedItems.contains(Self.accounts) {
                violation.knownFault = .rootKeysAreNotReconciled
            }
            return violation
        }
    }
}

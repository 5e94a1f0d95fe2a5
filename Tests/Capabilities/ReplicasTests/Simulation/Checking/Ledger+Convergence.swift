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
    func checkTakenOverPrimaries() {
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
        var findings = try cluster.findings()
        for other in network.production {
            for item in other.view.items.values
            where item.origin?.region == cluster.region && cluster.view[item]?.replica(in: other.region) == nil {
                findings.removeAll { isOrphanReport($0, of: item, in: other) }
            }
        }
        var problems = findings.map(\.code).filter {
            !(Self.orphanCodes + Self.conflictCodes).contains($0)
        }.sorted()
        if try cluster.store.standby.activeSwitchOver() != nil { problems.append("a switch-over") }
        if try cluster.store.revert() != nil { problems.append("a revert") }
        if try !cluster.store.recovery.regionsUncomparedSinceRecovery().isEmpty {
            problems.append("an uncompared region")
        }
        if cluster.view.home == nil { problems.append("accounts without a home") }
        if cluster.view.items.values.contains(where: { [.ahead, .behind].contains($0.origin?.orphanState) }) {
            problems.append("a replica of its own replica")
        }
        return problems.map { Violation(rule: .adviceWorks, text: "\(cluster.name) still has \($0)") }
    }

    // MARK: Items

    /// Checks that an operator's rule has given a replica to each item that was created in its region.
    private func checkStandbyRules(of cluster: SimulatedCluster) throws -> [Violation?] {
        let items = ClusterContents.names.compactMap { cluster.view.items[$0] }.filter {
            $0.name.contains("ruled") && !cluster.knowledge.followedItems.contains($0.id)
        }
        return try cluster.store.standby.records(.outgoing).filter { !$0.hasSkippedBackfill }.flatMap { record in
            items.filter { $0.replica(in: record.region) == nil }.map {
                Violation(
                    rule: .progress, text: "\(cluster.name) has \($0.summary), despite its rule for \(record.region)")
            }
        }
    }

    private func checkSinglePrimary(of item: Item) -> Violation? {
        let primaries = network.production.filter { $0.view[item]?.isPrimary == true }
        guard primaries.count > 1, !detachedItems.contains(item.id) else { return nil }
        // Primaries exchange their epochs only if one has a replica, or its predecessor, in the other's region. A later
        // request for a replica there is a name conflict, which `checkStatus` verifies.
        let haveContact = primaries.contains { one in
            primaries.contains { one.knowledge.contacts[item.id]?.contains($0.region) == true }
        }
        guard haveContact || !forkedItems.contains(item.id) else { return nil }
        return Violation(rule: .oneWriter, text: "\(item.id) keeps the primaries \(primaries.map(\.name))")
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
            case .inSync: follows && copy?.content == item.content && hasHistory && copy?.origin?.isOrphaned == false
            case .failed(.nameTaken): !follows || copy?.origin?.isOrphaned == true
            case .failed(.superseded): copy?.replication?.successor?.region == cluster.region

            default: false
            }
        guard !isTrue else { return nil }
        return Violation(rule: .equalRegions, text: comparison(of: item, in: cluster, with: other))
    }

    /// Checks that a replica has a primary that knows of it. After a recovery or detachment, a finding will do.
    private func checkPrimary(of item: Item, in cluster: SimulatedCluster) throws -> Violation? {
        guard let region = item.replication?.primaryRegion, let other = network[region],
            other.view[item]?.replica(in: cluster.region) == nil
        else { return nil }
        if try other.findings().contains(where: { isOrphanReport($0, of: item, in: cluster) }) { return nil }
        if forkedItems.contains(item.id) || !other.isFounding,
            try cluster.findings().contains(where: {
                Self.orphanCodes.contains($0.code) && $0.subject.contains(item.name)
            })
        {
            return nil
        }
        return Violation(rule: .equalRegions, text: comparison(of: item, in: cluster, with: other))
    }

    // MARK: Accounts

    private func checkHomes() -> Violation? {
        let homes = network.production.compactMap(\.view.home)
        guard Set(homes.map(\.region)).count > 1 else { return nil }
        return Violation(
            rule: .oneWriter, text: "\(network.production.map(\.name)) name the homes \(homes.map(\.region))")
    }

    private func checkKeys(of cluster: SimulatedCluster) -> [Violation?] {
        guard let region = cluster.view.home?.region, let home = network[region], home.view.home?.region == region
        else { return [] }
        let localKeys = localRootKeys.subtracting(home.knowledge.revokedKeys)
        let keys = cluster.view.activeKeys.symmetricDifference(home.view.activeKeys).subtracting(localKeys)
        return keys.sorted().map { key in
            Violation(
                rule: .equalRegions, text: "\(key) works in only one of \(cluster.name) and its home \(home.name)")
        }
    }
}

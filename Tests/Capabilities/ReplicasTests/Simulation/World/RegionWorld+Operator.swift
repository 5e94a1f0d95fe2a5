import Operator
import Requests

@testable import ParameterStore
@testable import RegionLinks
@testable import Regions
@testable import Replicas
@testable import Secrets
@testable import Standby
@testable import State

/// The operator's commands. They run through `RegionHandler` beside everything else, so an election may interrupt them.
extension RegionWorld {
    func run(
        _ command: String, _ region: String, in cluster: SimulatedCluster,
        _ body: @escaping @Sendable (RegionHandler) async throws -> Void
    ) {
        let line = "operator in \(cluster.name): \(command) \(region)"
        // The operator waits for a command before repeating it, except for a switch-over.
        guard runningCommands.insert(line).inserted || command == "switch-over" else { return }
        scheduler.log(line)
        let task = scheduler.spawn {
            defer { self.runningCommands.remove(line) }
            do {
                try await body(cluster.handler)
                self.record(command, "\(region) has ended in \(cluster.name)")
            } catch {
                self.scheduler.log("\(command) \(region) has failed in \(cluster.name): \(error)")
            }
        }
        commands.append(task)
    }

    /// Runs the commands that the cluster's findings print for it.
    func followAdvice(in cluster: SimulatedCluster, mayRejoin: Bool = true) throws {
        guard try cluster.store.timeline().isActive, try cluster.store.revert() == nil else { return resume(cluster) }
        for advice in try cluster.findings().map(\.advice).sorted() {
            let words = advice.split(separator: " ").map(String.init)
            guard words.first == "conclave", words.last == "DIRECTORY" else { continue }
            switch words[2] {
            case "resume": resume(cluster)
            case "promote" where mayRejoin: promote(cluster, from: words[4])
            case "rejoin" where mayRejoin: rejoin(words[3], in: cluster)
            case "switch-over": switchOver(cluster, to: words[4])
            default: continue
            }
        }
    }

    // MARK: Switch-over

    /// Drives a switch-over as its command does. The command is interrupted after a few requests.
    func switchOver(_ source: SimulatedCluster, to region: String? = nil) {
        let target = region ?? otherRegion(than: source)
        let requestsMax = features.contains(.fenceRaces) ? 6 : scheduler.draw(1...6)
        if features.contains(.fenceRaces), region == nil { raceFence(of: source, to: target) }
        run("switch-over", target, in: source) { handler in
            var status = try await handler.beginSwitchOver(to: target)
            for _ in 0..<requestsMax where status.state != .completed && status.problem == nil {
                guard let id = status.id else { break }
                status = try await handler.advanceSwitchOver(to: target, id: id)
            }
            guard let problem = status.problem else { return }
            self.scheduler.log("switch-over in \(source.name): \(problem)")
            if problem.hasSuffix("conclave region promote --from \(target)") {
                _ = try await handler.promote(from: target)
            } else if status.state != .handover {
                _ = try await handler.abortSwitchOver(to: target, id: status.id)
            }
        }
    }

    private func raceFence(of source: SimulatedCluster, to target: String) {
        run("write until the fence for", target, in: source) { _ in
            for _ in 0..<120 where source.view.fenceTarget == nil {
                if try source.store.standby.activeSwitchOver()?.report != nil { try self.callAsClient() }
                try await self.scheduler.sleep(milliseconds: 25)
            }
        }
    }

    func abortSwitchOvers() {
        for cluster in network.production {
            guard let target = cluster.view.fenceTarget else { continue }
            run("abort", target, in: cluster) { _ = try await $0.abortSwitchOver(to: target, id: nil) }
        }
    }

    /// Applies an accepted handover again in the current session, so that only its epoch can stop it.
    func repeatHandover(in cluster: SimulatedCluster) throws {
        guard !cluster.acceptedHandovers.isEmpty,
            case .takeOver(let source, _, let handover)? = scheduler.pick(cluster.acceptedHandovers).value
                as? SwitchOverCommand,
            let session = try cluster.store.replicas.region(source)?.session
        else { return }
        record("repeatedHandover", "of epoch \(handover.epoch) in \(cluster.name)")
        let before = cluster.view
        cluster.commit(.switchOver(.takeOver(source: source, session: session, handover)))
        if cluster.view != before {
            ledger.report(Violation(rule: .switchOver, text: "a repeated handover changes \(cluster.name)"))
        }
    }

    // MARK: Promotion

    /// Promotes another region, usually while the lost one is cut off and still takes writes.
    func promote(awayFrom lost: SimulatedCluster) {
        guard let survivor = network[otherRegion(than: lost)] else { return }
        if scheduler.chance(80) {
            for region in Self.regions where region != lost.region { cut(lost.region, from: region) }
        }
        promote(survivor, from: lost.region)
        guard scheduler.chance(20) else { return }
        run("await the takeover by", survivor.region, in: lost) { _ in
            for _ in 0..<1_000 where lost.view.home?.isTakenOver != true {
                try await self.scheduler.sleep(milliseconds: 5)
            }
            try self.followAdvice(in: lost)
        }
    }

    private func promote(_ survivor: SimulatedCluster, from region: String) {
        run("promote", region, in: survivor) { handler in
            // An interrupted promotion is run again (regions.md R27).
            while survivor.isRunning {
                do {
                    let plan = try await handler.promote(from: region)
                    let revived = plan.orphans.map {
                        Difference(type: "replica", name: $0, change: .deleted, effects: [.deletionReverted])
                    }
                    return self.ledger.recordPlan(revived, in: survivor, with: region)
                } catch {
                    // A region that must rejoin is refused. Its finding leads to the rejoin.
                    if "\(error)".contains("has taken over from this region") { throw error }
                }
                try await self.scheduler.sleep(milliseconds: 200)
            }
        }
    }

    private func rejoin(_ region: String, in cluster: SimulatedCluster) {
        let keepsHistory = scheduler.chance(80)
        let promotesBack = features.contains(.promotions) && scheduler.chance(8)
        run("rejoin", region, in: cluster) { handler in
            let plan = try await handler.rejoinPlan(region, keepingHistory: keepsHistory)
            // A version's ID is its value.
            var named = plan.secrets.flatMap(\.removedVersions).map(\.rawValue)
            for parameter in plan.parameters where !keepsHistory {
                let versions = try cluster.store.parameters.wholeParameter(parameter.id)?.versions ?? []
                named += try versions.filter { parameter.undeliveredVersions.contains($0.number) }.map {
                    try cluster.store.value(of: $0, in: parameter.id)
                }
            }
            self.ledger.recordPlan(plan.differences, in: cluster, with: region)
            do {
                try await handler.rejoin(
                    region, keepingHistory: keepsHistory, plan: RegionHandler.id(ofPlan: plan.digest))
            } catch ProposalFailure.outcomeUnknown {
                // The rejoin may have happened. If not, its finding remains.
            }
            self.ledger.expendableValues.formUnion(named)
            if promotesBack { self.promote(cluster, from: region) }
        }
    }
}

internal import CommandLine
internal import Operator
internal import Replicas
internal import State

/// Reports the failover calls that this node has refused, for as long as it would refuse them again. The advice is the
/// next step from the present state, so following it until the finding ends serves the clients.
struct RefusedCallFindings {
    private typealias Refusal = FailoverClientTracker.Refusal

    private struct Cause: Hashable {
        let subject: String
        /// Completes "This region refuses calls for REGION, since".
        let reason: String
        let advice: String
        /// Whether every client of the region is refused, although this region has taken over.
        var isOutage = false
        var isAboutName = false
        /// Whether nothing shows that either region was a standby, so that the clients only have a wrong setting.
        var isClientMistake = false
    }

    private static let listedClientsMax = 3

    let regionFindings: ReplicaFindings
    let tracker: FailoverClientTracker
    let hasShortSchedules: Bool

    func findings(at now: Timestamp) throws -> [Finding] {
        let oldest = now.adding(milliseconds: hasShortSchedules ? -10_000 : -300_000)
        var causes: [String: (cause: Cause, refusals: [Refusal])] = [:]
        var regionCauses: [String: Cause] = [:]
        for refusal in tracker.refusals.sorted(by: { $0.client.arn < $1.client.arn }) {
            guard refusal.client.lastCallAt > oldest, let cause = try cause(of: refusal, &regionCauses) else {
                tracker.forget(refusal)
                continue
            }
            causes[cause.subject, default: (cause, [])].refusals.append(refusal)
        }
        return try causes.values.map { try finding($0.cause, $0.refusals, at: now) }
    }

    private func finding(_ cause: Cause, _ refusals: [Refusal], at now: Timestamp) throws -> Finding {
        let region = refusals[0].region
        let arns = Set(refusals.map(\.client.arn)).sorted()
        let served = try store.standby.failoverClients(servedBy: .local, of: region).recent(at: now)
        let isCritical = cause.isOutage || !cause.isAboutName && served.contains { arns.contains($0.arn) }
        let unlistedCount = arns.count - Self.listedClientsMax
        return Finding(
            ReplicasFindingCode.failoverCallsRefused,
            severity: cause.isClientMistake ? .advice : isCritical ? .critical : .warning,
            subject: cause.subject,
            text: "This region refuses calls for \(region), since \(cause.reason). Refused: "
                + arns.prefix(Self.listedClientsMax).joined(separator: ", ")
                + (unlistedCount > 0 ? " and \(unlistedCount) more." : "."),
            advice: cause.advice)
    }

    /// - Parameter regionCauses: Caches the causes that hold for a whole region or account, since finding one takes a scan.
    /// - Returns: Nil if the call would now be served.
    private func cause(of refusal: Refusal, _ regionCauses: inout [String: Cause]) throws -> Cause? {
        let name = refusal.region
        guard let region = try store.failoverRegions().first(where: { $0.name == name }) else {
            if regionCauses[name] == nil { regionCauses[name] = try cause(ofUnserved: name) }
            return regionCauses[name]
        }
        guard try store.failoverRegions(sharing: refusal.account).contains(region) else {
            let key = "\(name) \(refusal.account)"
            if regionCauses[key] == nil { regionCauses[key] = try cause(ofUnshared: refusal.account, with: name) }
            return regionCauses[key]
        }
        return try refusal.item.flatMap { try cause(ofUnreached: $0, for: region) }
    }

    private var store: StateStore { regionFindings.store }
    private var local: String { store.scope.region }

    private func command(_ words: String, there: Bool = false) -> String {
        "conclave region \(words) --data-dir \(there ? "ITS_DIRECTORY" : "DIRECTORY")"
    }

    private func cause(ofUnserved name: String) throws -> Cause {
        let subject = "region \(name)"
        let roles = try store.standby.itemRoles(towards: name)
        guard
            try store.standby.peers().contains(name) || roles.hasTakenOver
                || store.replicas.region(name)?.lastPromotion != nil
                || !store.standby.failoverClients(servedBy: .local, of: name).all.isEmpty
                || !tracker.clients(for: name).isEmpty
        else {
            return Cause(
                subject: subject, reason: "the two have no standby rule",
                advice: "Set the clients' region to \(local).", isClientMistake: true)
        }
        let (reason, advice) = try nextStep(toServe: name, roles)
        return Cause(
            subject: subject, reason: reason, advice: advice, isOutage: try store.standby.hasTakenPlace(of: name))
    }

    private func nextStep(toServe name: String, _ roles: ItemRoles) throws -> (reason: String, advice: String) {
        let orElse = "Set the clients' region to \(local), or"
        guard let record = try store.replicas.region(name) else {
            return (
                "that region has been removed",
                "\(orElse) pair with a cluster of \(name) again: 'conclave region token create' there, and "
                    + "'conclave region add \(name)' here. If that cluster is new, first run "
                    + "'conclave region promote --from \(name)' here. This finding then names the next step."
            )
        }
        guard let home = try store.sharedAccounts.home() else {
            return ("the two do not share their accounts", "\(orElse) " + (try adviceWithoutHome(record, roles)))
        }
        if !home.includes(name) {
            return (
                "the two do not share their accounts",
                "\(orElse) run this on a node of \(home.region): "
                    + command("accounts share \(name)", there: home.region != local)
            )
        }
        return (
            "the two have no standby rule",
            home.region == name
                ? "\(orElse) add a rule, with the --prefix that it needs. If \(name) is lost, first run "
                    + "'conclave region promote --from \(name)' here. Otherwise run "
                    + "'conclave region accounts share \(local)' there, and then: "
                    + command("standby add \(local)", there: true)
                : "\(orElse) add a rule, with the --prefix that it needs: " + command("standby add \(name)")
        )
    }

    /// Advises `share` only to the primary. A standby would become a second home, where revoked keys go on working.
    private func adviceWithoutHome(_ record: RegionRecord, _ roles: ItemRoles) throws -> String {
        let name = record.region.name
        func run(_ verb: String) -> String {
            "run this, also if \(name) is down, and then follow this finding again: "
                + command("accounts \(verb) \(name)")
        }
        if try store.standby.isPromoted(from: name) {
            // A former primary that has not rejoined yields only to a home that a promotion has made.
            return run(try regionFindings.awaitsRejoin(of: record) ? "follow" : "share")
        }
        if try store.standby.records(.incoming).contains(where: { $0.region == name }) { return run("follow") }
        let hasOwnRule = try store.standby.records(.outgoing).contains {
            $0.region == name && $0.handedOverRules.isEmpty
        }
        if !roles.hasReplicas, hasOwnRule || roles.hasTakenOver { return run("share") }
        return "follow its accounts again. If \(name) is a new, empty cluster, do not: run 'conclave region promote "
            + "--from \(name)' and 'conclave region accounts share \(name)' here. Otherwise run "
            + "'conclave region accounts share \(local)' there, if it runs, and " + run("follow")
    }

    private func cause(ofUnshared account: AccountID, with name: String) throws -> Cause {
        let home = try store.sharedAccounts.home()?.region ?? name
        let isContested = try store.sharedAccounts.syncStates().contains { $0 == (account, .contested) }
        let promote = command("promote --from \(home)")
        let advice: String
        if !isContested {
            advice =
                "If \(home) runs and has this account, see that it shares its accounts and reaches this region. "
                + "If it has no such account, set the clients' region to \(local). "
                + "Only if it is lost, stop its nodes and run: " + promote
        } else if try store.standby.followsFormerPrimary(home) {
            advice =
                "Take over the accounts too, since this region is the primary. \(home) must then rejoin: " + promote
        } else {
            advice =
                "Set the clients' region to \(local), or give up this region's identities for those of \(home): "
                + command("accounts replace \(account)")
        }
        return Cause(
            subject: "account \(account) of region \(name)",
            reason: "the account \(account) here does not follow \(home)", advice: advice)
    }

    private func cause(ofUnreached item: ItemSelector, for region: FailoverRegion) throws -> Cause? {
        let name = item.key.name.asOneLine
        let subject = "names of region \(region.name)"
        switch try store.failoverCoverage(of: item, for: region.name) {
        case .replicated, .missing: return nil
        case .unrelated:
            return Cause(
                subject: subject, reason: "'\(name)' is a separate, unreplicated item here",
                advice: "Have the clients call \(region.name) directly, or set their region to \(local).",
                isAboutName: true)
        case .outsideRule:
            let options = "--account \(item.key.account)" + (name.isEmpty ? "" : " --prefix=\(name.shellQuoted)")
            return Cause(
                subject: subject, reason: "no standby rule covers '\(name)'",
                advice: region.isStandby
                    ? "Add a rule on a node of \(region.name), or if that is lost, first promote this region: "
                        + command("standby add \(local) \(options)", there: true)
                    : "Have the clients call \(region.name) directly, or add a rule and create what they need here: "
                        + command("standby add \(region.name) \(options)"),
                isAboutName: true)
        }
    }
}

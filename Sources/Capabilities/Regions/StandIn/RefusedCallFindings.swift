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
    }

    private static let listedClientsMax = 3

    let regionFindings: ReplicaFindings
    let tracker: FailoverClientTracker
    let hasShortSchedules: Bool

    func findings(at now: Timestamp) throws -> [Finding] {
        let oldest = now.adding(milliseconds: hasShortSchedules ? -10_000 : -300_000)
        var causes: [String: (cause: Cause, refusals: [Refusal])] = [:]
        for refusal in tracker.refusals.sorted(by: { $0.client.arn < $1.client.arn }) {
            guard refusal.client.lastCallAt > oldest, let cause = try cause(of: refusal) else {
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
            ReplicasFindingCode.failoverCallsRefused, severity: isCritical ? .critical : .warning,
            subject: cause.subject,
            text: "This region refuses calls for \(region), since \(cause.reason). Refused: "
                + arns.prefix(Self.listedClientsMax).joined(separator: ", ")
                + (unlistedCount > 0 ? " and \(unlistedCount) more." : "."),
            advice: cause.advice)
    }

    /// - Returns: Nil if the call would now be served.
    private func cause(of refusal: Refusal) throws -> Cause? {
        let name = refusal.region
        guard let region = try store.failoverRegions().first(where: { $0.name == name }) else {
            let (reason, advice) = try causeOfUnservedRegion(name)
            return Cause(
                subject: "region \(name)", reason: reason, advice: advice,
                isOutage: try store.standby.hasTakenPlace(of: name))
        }
        guard try store.failoverRegions(sharing: refusal.account).contains(region) else {
            return try cause(ofUnshared: refusal.account, with: name)
        }
        return try refusal.item.flatMap { try cause(ofUnreached: $0, for: region) }
    }

    private var store: StateStore { regionFindings.store }
    private var local: String { store.scope.region }

    private func command(_ words: String, there: Bool = false) -> String {
        "conclave region \(words) --data-dir \(there ? "ITS_DIRECTORY" : "DIRECTORY")"
    }

    private func causeOfUnservedRegion(_ name: String) throws -> (reason: String, advice: String) {
        let orElse = "Set the clients' region to \(local), or"
        guard let record = try store.replicas.region(name) else {
            return (
                "that region has been removed",
                "\(orElse) pair with a cluster of \(name) again: 'conclave region token create' there, and "
                    + "'conclave region add \(name)' here. If that cluster is new, first run "
                    + "'conclave region promote --from \(name)' here. This finding then names the next step."
            )
        }
        guard try store.level() >= .v0_12 else {
            return ("its upgrade is not finished", "conclave cluster upgrade --activate --data-dir DIRECTORY")
        }
        guard let home = try store.sharedAccounts.home() else {
            // A former primary that has not rejoined yields only to a home that a promotion has made.
            let mustFollow =
                try store.standby.isPromoted(from: name)
                ? regionFindings.awaitsRejoin(of: record)
                : store.standby.records(.incoming).contains { $0.region == name }
            return (
                "the two do not share their accounts",
                "\(orElse) run this, also if \(name) is down, and then follow this finding again: "
                    + command("accounts \(mustFollow ? "follow" : "share") \(name)")
            )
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
                    + "'conclave region promote --from \(name)' here. Otherwise run this there: "
                    + command("standby add \(local)", there: true)
                : "\(orElse) add a rule, with the --prefix that it needs: " + command("standby add \(name)")
        )
    }

    private func cause(ofUnshared account: AccountID, with name: String) throws -> Cause {
        let home = try store.sharedAccounts.home()?.region ?? name
        let isContested = try store.sharedAccounts.syncStates().contains { $0 == (account, .contested) }
        return Cause(
            subject: "account \(account) of region \(name)",
            reason: "the account \(account) here does not follow \(home)",
            advice: isContested
                ? "Set the clients' region to \(local), or give up this region's identities for those of \(home): "
                    + command("accounts replace \(account)")
                : "If \(home) runs and has this account, see that it shares its accounts and reaches this region. "
                    + "If it has no such account, set the clients' region to \(local). "
                    + "Only if it is lost, stop its nodes and run: " + command("promote --from \(home)"))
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

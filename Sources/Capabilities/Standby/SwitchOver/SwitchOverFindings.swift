internal import LMDB
package import Operator
package import Replicas
package import State

extension SwitchOverQueries {
    /// How long a switch-over may take before its finding is critical.
    private static let criticalAfterMilliseconds: Int64 = 60_000

    /// Reports unfinished switch-overs from and to this region, and resources that one has left without a primary.
    package func findings(at now: Timestamp, listedMax: Int) throws -> [Finding] {
        func finding(_ region: String, since: Timestamp, _ text: String, advice: String) -> Finding {
            Finding(
                StandbyFindingCode.switchOverUnfinished,
                severity: since.adding(milliseconds: Self.criticalAfterMilliseconds) < now ? .critical : .warning,
                subject: "region \(region)", text: text, advice: advice, since: since, gracePeriod: .seconds(10))
        }
        var findings = try store.rows(IncomingSwitchOver.all).map {
            finding(
                $0.source, since: $0.startedAt,
                "The switch-over from region \($0.source) is unfinished, so writes may be failing in both regions. "
                    + "Run the command on a node there. If that region is lost, use 'conclave region promote' here.",
                advice: "conclave region switch-over --to \(store.scope.region) --data-dir ITS_DIRECTORY")
        }
        if let switchOver = try store.standby.activeSwitchOver() {
            let target = switchOver.target
            let effect = switchOver.phase == .quiescing ? "starts no rotation of" : "refuses writes to"
            let (explanation, command) =
                if try store.environment.read({ try isTargetRestored(during: switchOver, in: $0) }) {
                    ("That region was restored or recovered meanwhile, so take everything back.", "promote --from")
                } else if switchOver.hasBegunHandover {
                    ("If that region is lost, use 'conclave region promote' here.", "switch-over --to")
                } else {
                    ("To end it instead, add --abort.", "switch-over --to")
                }
            findings.append(
                finding(
                    target, since: switchOver.startedAt,
                    "The switch-over to region \(target) is unfinished, and this region \(effect) the secrets "
                        + "and parameters being moved. " + explanation,
                    advice: "conclave region \(command) \(target) --data-dir DIRECTORY"))
        }
        for (resource, region) in try resourcesWithoutPrimary(limit: listedMax) {
            let detachCommand =
                resource.kind == .secret ? "StopReplicationToReplica" : "'conclave region standby detach'"
            findings.append(
                Finding(
                    StandbyFindingCode.switchOverNoPrimary, subject: resource.arn(in: store.scope),
                    text:
                        "A switch-over has made this a read-only replica, but region \(region) has not taken it over. "
                        + "If a promotion from \(region) was interrupted, run it again. If that region has deleted or "
                        + "detached its replica, make this one writable with \(detachCommand).",
                    advice: "conclave region list --data-dir DIRECTORY", gracePeriod: .seconds(10)))
        }
        return findings
    }

    /// Returns demoted resources that no running switch-over is handing over, and that the target has not confirmed.
    package func resourcesWithoutPrimary(limit: Int) throws -> [(resource: ReplicatedResource, region: String)] {
        try store.withIndex(ReplicationGroup.self) { index, txn in
            let switchOver = try store.get(SwitchOver.key, in: txn)
            var resources: [(resource: ReplicatedResource, region: String)] = []
            for case (.demoted(let region, let epoch), let entries) in index.entries {
                if let switchOver, switchOver.target == region, switchOver.epoch == epoch, switchOver.refusedCount == 0
                {
                    continue
                }
                for entry in entries.prefix(limit - resources.count) {
                    guard let row = try store.replicas.replicationRow(at: entry.key, in: txn) else { continue }
                    resources.append((row.resource, region))
                }
            }
            return resources
        }
    }
}

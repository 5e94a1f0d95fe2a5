package import State

extension Finding {
    /// Returns the finding of a copy or a superseded cluster.
    static func inactiveRole(in store: StateStore) throws -> [Finding] {
        let (timeline, region) = (try store.timeline(), store.scope.region)
        let override = timeline.rejectedBy.map {
            "run 'conclave region resume \(region) --accept-timeline \(timeline.id)' in \($0)"
        }
        switch try store.permissions().holds.first {
        case .copy:
            let refusal = override.map {
                " A paired region has refused it as the successor, since the original may still run. To "
                    + "overrule that, first \($0)."
            }
            return [
                Finding(
                    ClusterFindingCode.clusterIsCopy,
                    text: "This cluster is a restored copy. It serves its own clients, but does not replicate, rotate "
                        + "or notify." + (refusal ?? ""),
                    advice: ClusterPermissions.Hold.copy.advice())
            ]
        case .superseded:
            if let finding = givenUp(in: store, wayBack: override) { return [finding] }
            let wayBack = override.map {
                " If the succession was a mistake, \($0), and then 'conclave operator resume' here."
            }
            return [
                Finding(
                    ClusterFindingCode.clusterSuperseded,
                    text:
                        "A successor has replaced this cluster, which fails /health and refuses clients. Old access keys still work "
                        + "for KMS and stale reads, but it issues no sessions. The successor may lack its last writes."
                        + (wayBack ?? ""),
                    advice: ClusterPermissions.Hold.superseded.advice())
            ]
        default: return []
        }
    }
}

extension [Finding] {
    /// Keeps an inactive cluster from advising what would harm the active one. A copy advises resuming it instead. A
    /// superseded cluster omits such findings, since they concern its successor.
    package func withSafeAdvice(for permissions: @autoclosure () throws -> ClusterPermissions, catalog: FindingCatalog)
        rethrows -> [Finding]
    {
        try compactMap { finding in
            guard catalog.fixTouchesProduction(finding) else { return finding }
            let holds = try permissions().holds
            guard !holds.contains(.superseded) else { return nil }
            var finding = finding
            if let hold = holds.first(where: { $0 == .copy || $0 == .reverted }) { finding.advice = hold.advice() }
            return finding
        }
    }
}

package import State

extension Finding {
    /// Asks the operator whether the original is gone, before it changes anything.
    fileprivate static let resumeAdvice =
        "In a rehearsal, nothing. If the original is gone for good: conclave operator resume --data-dir DIRECTORY"

    /// Returns the finding of a copy or a superseded cluster.
    ///
    /// - Parameter region: This cluster's region.
    static func inactiveRole(of timeline: ClusterTimeline, _ permissions: ClusterPermissions, in region: String)
        -> [Finding]
    {
        let override = timeline.rejectedBy.map {
            "run 'conclave region resume \(region) --accept-timeline \(timeline.id)' in \($0)"
        }
        switch permissions.holds.first {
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
                    advice: resumeAdvice)
            ]
        case .superseded:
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
                    advice: "Point the clients at the successor. List the writes here since the time that it was "
                        + "restored to, with 'conclave audit export --since TIME | grep readOnly.:false'. "
                        + "Copy what it lacks, as with 'conclave secret copy' and an access key, or from a snapshot, and repeat there what was revoked here. "
                        + "Then stop this cluster.")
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
            if holds.contains(.copy) { finding.advice = Finding.resumeAdvice }
            if holds.contains(.reverted) { finding.advice = Finding.revertAdvice }
            return finding
        }
    }
}

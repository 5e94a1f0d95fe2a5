internal import CommandLine
internal import Encodings
internal import Operator
internal import Replicas
internal import Standby
internal import State

extension RegionPromotion {
    /// The gaps that the operator can still close after the primary is lost.
    private static let localGaps: [StandbyGap] = [.noRunner, .noSignIn, .noProviders, .noBackups, .noAuditArchive]

    /// Lists what is left to do after a promotion, most urgent first. It never fails, since the promotion is done.
    mutating func addNextSteps(on node: NodeContext) async {
        addRejoinWarning(on: node)
        guard !isEmpty else { return }
        let localRegion = node.store.scope.region
        let option = "--data-dir \(node.directory.path.shellQuoted)"
        var steps = isFollowed == true ? [] : ["Stop the nodes and runners of \(region), if any still run."]
        if !adoptedRules.isEmpty {
            steps.append(
                "Point the DNS name, or your load balancer, at the nodes of \(localRegion). "
                    + "Clients that trust both regions keep their settings. Others need a new application token, or: conclave cluster authority \(option)"
            )
        } else {
            steps.append(
                "Give clients a new application token, or the address of this cluster, the region \(localRegion), and this CA: "
                    + "conclave cluster authority \(option)")
        }
        steps.append(
            "Have people sign in again, and restart the programs whose AWS SDK holds a role's session. "
                + "Where the AWS CLI assumes a role, delete its cached sessions: rm -f ~/.aws/cli/cache/*.json")
        if !adoptedRules.isEmpty { steps += await gapSteps(on: node) }
        if replicas > 0, leavesRotationsDormant {
            steps.append("Once a runner runs here, resume the rotations: conclave rotation resume \(option)")
        }
        if replicas > 0, !leavesRotationsDormant || secretsWithoutRule > 0 {
            let secrets = leavesRotationsDormant ? "each secret without a standby rule" : "each secret"
            steps.append(
                "Once a runner runs here, turn rotation on again for \(secrets) that rotated. For a function of your own, "
                    + "create it here and add --function: conclave secret rotate NAME --every SCHEDULE")
        }
        if isFollowed != true, (try? node.store.replicas.region(region)) != nil {
            steps.append(
                "When \(region) is back, keep the clients here, and run there: conclave region rejoin \(localRegion)")
        }
        nextSteps = steps.map(node.directory.fillingIn)
    }

    private func gapSteps(on node: NodeContext) async -> [String] {
        let answer = try? await CheckStandby(region: region, refresh: true).answer(for: .operator, on: node)
        guard var report = answer?.reports.first(where: { $0.primary == region }), report.asOf != nil else {
            return [
                "This region could not be compared with \(region). Check its certificate's names, runners, sign-in, "
                    + "receivers and backups."
            ]
        }
        report.fillIn(dataDirectory: node.directory.path)
        let gaps = report.items.filter {
            $0.region == node.store.scope.region && Self.localGaps.map(\.rawValue).contains($0.code)
        }
        let missing = report.items.filter { $0.region == region }.compactMap { missingItemsStep(for: $0, on: node) }
        return missing + (report.warnings + gaps).map(step)
    }

    private func step(for item: StandbyReport.Item) -> String {
        switch StandbyWarning(rawValue: item.code) {
        case .noPublicName: "Give this cluster's addresses to the clients that call the nodes of \(region) directly."
        case .kmsData: "\(item.text) Fix: Restore a backup of \(region) as a copy, do not resume it, and decrypt there."
        default: "\(item.text) Fix: \(item.advice)"
        }
    }

    /// Returns nil unless the lost primary's finding is about items that did not arrive. Its own advice needs the primary.
    private func missingItemsStep(for item: StandbyReport.Item, on node: NodeContext) -> String? {
        let source = "A backup of \(region), restored as a copy, has the values."
        switch item.code {
        case StandbyFindingCode.standbyReplicaFailed.rawValue, StandbyGap.backfillRunning.rawValue:
            return "\(item.text) Fix: Create the missing ones here. \(source)"
        case StandbyFindingCode.standbyNameConflict.rawValue, ReplicasFindingCode.replicaFailed.rawValue:
            return "Replication had failed for \(item.subject). Fix: Check what this region has instead. \(source)"
        case StandbyGap.uncovered.rawValue:
            return "\(item.text) \(source) Fix: If clients need them, add a rule, and create them here at once, "
                + "since until then they are not found: "
                + node.directory.commandLine("region standby add \(region) --prefix PREFIX")
        default: return nil
        }
    }
}

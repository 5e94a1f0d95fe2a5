internal import ByteCodec
internal import LMDB
internal import Operator
internal import Recovery
internal import RegionLinks
internal import Replicas
internal import Rotation
internal import Secrets
internal import Standby
internal import State

/// Produces findings for regions that are unreachable, paused, lagging or waiting for `rejoin`, and for failed
/// replicas.
struct ReplicaFindings: Sendable {
    /// The lag above which a region is reported as lagging. It is usually less than a second behind.
    private static let lagSecondsMax = 20.0
    /// How long a region may fail to respond before it is reported as unreachable. Allows it time to elect a leader.
    private static let unreachableAfter = Swift.Duration.seconds(10)
    /// The grace period for failed replicas, since a replica may arrive just before its account.
    private static let gracePeriod = Swift.Duration.seconds(8)
    private static let listCommand = "conclave region list --data-dir DIRECTORY"

    let store: StateStore
    let contactTracker: RegionContactTracker
    var predecessorTracker: PredecessorTracker?
    var scope = FindingScope.summary

    func findings(at now: Timestamp) throws -> [Finding] {
        let regions = try store.replicas.regions()
        let standbys = try store.permissions().takenOverBy
        let takenOverCounts = try store.replicas.takenOverCountByRegion()
        var findings = takenOverCounts.map { name, counts in
            Self.rejoinNeededFinding(
                by: name, counts: counts, isPaired: regions.contains { $0.region.name == name },
                isStandby: standbys.contains(name))
        }
        findings += standbys.filter { takenOverCounts[$0] == nil }.map(undeliveredTakeoverFinding)
        for name in regions.map(\.region.name)
        where try predecessorTracker?.isPredecessorRunning(in: name, store: store) == true {
            findings.append(Self.originalReturnedFinding(in: name))
        }
        for record in regions { findings += try self.findings(of: record, at: now) }
        for record in regions { findings += try store.functions.copyFindings(from: record.region.name) }
        findings += try store.sharedAccounts.findings()
        findings += try store.switchOver.findings(at: now, listedMax: scope.listedMax)
        return findings + (try crossRegionFindings()) + (try crossAccountFindings())
            + (try store.standbyKeys.keyDifferenceFindings()) + (try store.standbyKeys.keyEnforcementFindings())
    }

    // MARK: Regions

    private static func rejoinNeededFinding(
        by region: String, counts: [ReplicatedResource.Kind: Int], isPaired: Bool, isStandby: Bool
    )
        -> Finding
    {
        let takenOverText =
            counts.isEmpty
            ? "the accounts" : resourceCountText(secrets: counts[.secret] ?? 0, parameters: counts[.parameter] ?? 0)
        let unpairedAdvice =
            "Pair the regions again, or call StopReplicationToReplica on each secret"
            + (counts[.parameter] == nil ? "" : ", run 'conclave region standby detach' on each parameter,")
            + " and run: conclave region accounts leave --data-dir DIRECTORY"
        let effect =
            isStandby
            ? "Until this region rejoins, it fails /health, and answers 503 for what it has lost."
            : "This region still serves what it had before, which may be out of date, and refuses changes to it."
        return Finding(
            ReplicasFindingCode.regionRejoinNeeded, subject: "region \(region)",
            text:
                "Region \(region) has taken over \(takenOverText). \(effect)",
            advice: isPaired ? ClusterPermissions.Hold.takenOver.advice(region: region) : unpairedAdvice)
    }

    private func undeliveredTakeoverFinding(by region: String) -> Finding {
        Finding(
            ReplicasFindingCode.regionRejoinNeeded, subject: "region \(region)",
            text:
                "Region \(region) has taken over, and its changes have not all arrived. This region fails /health until it has rejoined and has them.",
            advice:
                "Restore the link, resume a paused region, and fix the failed replicas that 'conclave status' shows in \(region).",
            gracePeriod: Self.gracePeriod)
    }

    private static func originalReturnedFinding(in region: String) -> Finding {
        Finding(
            ReplicasFindingCode.regionOriginalReturned, subject: "region \(region)",
            text:
                "A superseded cluster of region \(region) is running beside its successor. It may have writes and revocations that the successor lacks.",
            advice: "Save its last writes, as 'conclave status' on its nodes describes. Then stop it.")
    }

    private func findings(of record: RegionRecord, at now: Timestamp) throws -> [Finding] {
        let name = record.region.name
        let subject = "region \(name)"
        guard try store.replicas.deliveryPermission(to: name).isAllowed else {
            if let hold = try store.recovery.resumeHold(of: name) { return [hold.finding(for: name)] }
            return [
                Finding(
                    ReplicasFindingCode.regionPaused, subject: subject,
                    text:
                        "The region gets no changes, because an operator or a restore has paused it. Its replicas and accounts grow stale.",
                    advice: ClusterPermissions.Hold.regionPaused.advice(region: name))
            ]
        }
        var findings = try store.comparisons.findings(of: name, listedMax: scope.listedMax)
        var advice = "Find the cause in the region's row: \(Self.listCommand)"
        // The leader has no contact of its own with a region that cannot be dialled.
        if try contactTracker[name]?.lastFailure?.isLevelTooLow == true
            || record.region.endpoints.isEmpty && !store.replicas.isUpgraded(region: name)
        {
            advice = "Upgrade region \(name), run 'conclave cluster upgrade --activate' there, and let it connect."
            findings.append(
                Finding(
                    ReplicasFindingCode.regionUnreachable, subject: subject,
                    text: "Region \(name) has not reported a finished upgrade. Replication waits until it is upgraded, "
                        + "and so do the rotations of secrets with a standby there.",
                    advice: advice, gracePeriod: Self.gracePeriod))
        } else if let contact = contactTracker[name], .now - contact.lastSuccessAt > Self.unreachableAfter {
            let fault = contact.lastFailure?.description ?? "does not answer"
            let hasTakenOver = try awaitsRejoin(of: record)
            let rejoinStep = "When \(name) is back, run 'conclave region rejoin \(store.scope.region)' there."
            let nextStep =
                hasTakenOver
                ? "This region has taken over. \(rejoinStep)"
                    + (try store.standby.peers().contains(name)
                        ? " If it is lost for good, 'conclave region add \(name)' replaces it with a new cluster." : "")
                : "It may still be serving its clients. Only if it is lost, take over with 'conclave region promote --from \(name)'."
            let repair = "Start its nodes, or repair the network." + (hasTakenOver ? " \(rejoinStep)" : "")
            advice =
                "\(repair) If all its addresses have changed, pair again, with 'conclave region token create' "
                + "there and 'conclave region add \(name)' here. Then check the link: \(Self.listCommand)"
            findings.append(
                Finding(
                    ReplicasFindingCode.regionUnreachable, subject: subject,
                    text: "Region \(name) \(fault). \(nextStep)", advice: advice))
        }
        let lag = try RegionLag(of: name, in: store, at: now)
        if lag.seconds > Self.lagSecondsMax {
            findings.append(
                Finding(
                    ReplicasFindingCode.regionLagging, subject: subject,
                    text: "Changes that the region has not confirmed: \(lag.changeCount). It serves older values"
                        + (lag.accountCount > 0
                            ? ", and keys and rights that were revoked here may still work there." : "."),
                    advice: advice,
                    since: now.adding(milliseconds: -Int64(lag.seconds * 1_000))))
        }
        return findings
    }

    /// Whether this region has taken over from the other, which has not followed yet. Reads at most one replication row.
    func awaitsRejoin(of record: RegionRecord) throws -> Bool {
        guard let promotion = record.lastPromotion else { return false }
        let name = record.region.name
        // A promotion queues the accounts at its own time, and then each resource.
        return try store.sharedAccounts.pending(for: name).contains { $0.pendingSince == promotion.at }
            || store.withIndex(ReplicationGroup.self) { index, _ in index.entries[.awaitingRejoin(by: name)] != nil }
            || store.withIndex(DeliveryGroup.self) { index, txn in
                guard let entry = index.entries[.pendingDelivery(for: name)]?.first(where: { $0.time >= promotion.at }),
                    let row = try store.replicas.replicationRow(
                        at: Array(entry.key.dropFirst(StateKeys.deliveries(to: name).count)), in: txn)
                else { return false }
                return row.replication.replicas.contains { $0.region == name && $0.conflictPolicy == .takeOver }
            }
    }

    // MARK: Replicas

    private func crossRegionFindings() throws -> [Finding] {
        let formerPrimaries = try store.replicas.regions().filter(awaitsRejoin).map(\.region.name)
        let accountsHome = try store.sharedAccounts.home()?.region
        return try store.withIndex(ReplicationGroup.self) { index, txn in
            var findings: [Finding] = []
            for (group, entries) in index.entries {
                switch group {
                case .takenOver, .rejoining, .demoted, .failedRuleReplica(_, .nameTaken): break
                case .nameConflict:
                    findings += try truncatedFindings(entries.lazy.map(\.key)) { key in
                        try store.replicas.replicationRow(at: key, in: txn).flatMap {
                            try store.standby.nameConflictFinding($0, in: txn)
                        }
                    }
                case .orphaned:
                    findings += try truncatedFindings(entries.lazy.map(\.key)) { key in
                        try store.replicas.replicationRow(at: key, in: txn).flatMap {
                            .orphanedStandbyReplica($0, in: store.scope, accountsHome: accountsHome)
                        }
                    }
                case .awaitingRejoin(let region):
                    findings.append(
                        Finding(
                            ReplicasFindingCode.regionNotRejoined, subject: "region \(region)",
                            text:
                                "The region is back, and still has its old values of the secrets and parameters that this region took over: \(entries.count). "
                                + "Run the command on a node of \(region). If this region is paused there, also run 'conclave region resume \(store.scope.region)'.",
                            advice: "conclave region rejoin \(store.scope.region) --data-dir ITS_DIRECTORY"))
                case .failedRuleReplica(let region, let result):
                    // A former primary follows none of this region's accounts until it has rejoined.
                    let cause = result == .noAccount && formerPrimaries.contains(region) ? .superseded : result
                    findings.append(
                        .failedStandbyReplicas(count: entries.count, in: region, cause, primary: store.scope.region))
                    findings += try store.standbyKeys.findings(
                        for: result, in: region, rows: entries.lazy.map(\.key), txn)
                case .failed:
                    findings += try truncatedFindings(entries.lazy.map(\.key)) {
                        try failedReplicaFinding(row: $0, in: txn)
                    }
                }
            }
            return findings
        }
    }

    private func failedReplicaFinding(row key: [UInt8], in txn: borrowing ReadTransaction) throws -> Finding? {
        guard let row = try store.replicas.replicationRow(at: key, in: txn) else { return nil }
        let arn = row.resource.arn(in: store.scope)
        for replica in row.replication.requestedReplicas {
            guard case .failed(let result) = replica.status, result != .superseded else { continue }
            let key = replica.kmsKeyID == nil ? "" : ",KmsKeyId=KEY"
            let retryCommand = AWSCommand.text(
                region: store.scope.region, "secretsmanager", "replicate-secret-to-regions", "--secret-id", arn,
                "--add-replica-regions",
                "Region=\(replica.region)\(key)")
            return Finding(
                ReplicasFindingCode.replicaFailed, subject: arn, owner: .secret(row.resource.account, arn: arn),
                text:
                    "The replica in \(replica.region) has failed: "
                    + result.reason(for: replica, of: row.resource.secret?.key),
                advice: result.isRetryable ? Self.waitAdvice : retryCommand, gracePeriod: Self.gracePeriod)
        }
        return nil
    }

    private static let waitAdvice =
        "Correct that account, KMS key or disk. The cluster then tries again within five minutes, or at the secret's next change."

    private func crossAccountFindings() throws -> [Finding] {
        try store.withIndex(DeliveryGroup.self) { index, txn in
            var findings: [Finding] = []
            for case (.failedCopy, let entries) in index.entries {
                findings += try truncatedFindings(entries.lazy.map(\.key)) { try failedCopyFinding(row: $0, in: txn) }
            }
            return findings
        }
    }

    private func failedCopyFinding(row key: [UInt8], in txn: borrowing ReadTransaction) throws -> Finding? {
        guard let row = try store.get(RowKey<DeliveryRow>(stored: key), in: txn) else { return nil }
        guard let association = try store.replicas.failedAssociation(of: row, in: txn) else { return nil }
        let arn = row.resource.arn(in: store.scope)
        return Finding(
            ReplicasFindingCode.accountReplicaFailed, subject: arn, owner: .secret(row.resource.account, arn: arn),
            text: "The replica \(association.replica) has failed: \(association.result.reason(key: nil, at: ""))",
            advice: Self.waitAdvice,
            since: row.pendingSince, gracePeriod: Self.gracePeriod)
    }

    /// Builds findings for the first rows, and summarizes the rest as a count.
    private func truncatedFindings(
        _ rows: some RandomAccessCollection<[UInt8]>, _ makeFinding: ([UInt8]) throws -> Finding?
    ) rethrows
        -> [Finding]
    {
        let listed = try rows.prefix(scope.listedMax).compactMap(makeFinding)
        guard let last = listed.last, rows.count > listed.count else { return listed }
        return listed + [last.overflow(rows.count - listed.count)]
    }
}

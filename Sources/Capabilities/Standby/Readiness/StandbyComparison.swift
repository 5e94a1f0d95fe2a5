internal import CommandLine
internal import Crypto
internal import Encodings
package import Operator
package import Replicas
package import State

/// Compares the facts of a primary and its standby. It is the only source of ``StandbyReport``s.
package struct StandbyComparison {
    /// One region's facts.
    package struct Side {
        package let region: String
        var facts: RegionFacts?
        /// When the facts were stored; nil if they have just been collected.
        var storedAt: Timestamp?
        var isStale = false

        package init(region: String, facts: RegionFacts? = nil, storedAt: Timestamp? = nil, isStale: Bool = false) {
            self.region = region
            self.facts = facts
            self.storedAt = storedAt
            self.isStale = isStale
        }
    }

    package let primary: Side
    package let standby: Side
    package let rules: [StandbyRule]
    package let localRegion: String
    /// Why this node's last attempt to contact the other region failed; nil if it succeeded, or if there was none.
    package var contactFailure: String?
    /// Whether the standby also has rules towards the primary, as after a takeover.
    var hasReverseRules = false
    /// The policies that allow less in the standby. Both regions have them, so they are not part of the facts.
    package var refusingPolicies: [RegionalPolicy] = []
    /// The policies with a Deny that applies only in the primary.
    package var policiesDenyingLess: [RegionalPolicy] = []

    package init(primary: Side, standby: Side, rules: [StandbyRule], localRegion: String) {
        self.primary = primary
        self.standby = standby
        self.rules = rules
        self.localRegion = localRegion
    }

    package var report: StandbyReport {
        let sides = [primary, standby]
        let remote = primary.region == localRegion ? standby : primary
        var items =
            gaps + sides.flatMap { $0.facts?.findings ?? [] }.filter { StandbyWarning(rawValue: $0.code) == nil }
        if let unreachable = unreachableStandbyItem,
            !items.contains(where: { $0.code == unreachable.code && $0.subject == unreachable.subject })
        {
            items.append(unreachable)
        }
        items.sort { $0.severity < $1.severity }
        let omittedCount = sides.map { Int($0.facts?.omittedFindingCount ?? 0) }.reduce(0, +)
        return StandbyReport(
            primary: primary.region, standby: standby.region,
            isReady: omittedCount == 0 && items.allSatisfy { $0.severity == .advice },
            remoteRegion: remote.region,
            asOf: remote.storedAt.map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text },
            pendingChanges: primary.facts?.primary?.pendingChanges, lagSeconds: primary.facts?.primary?.lagSeconds,
            items: items.map { $0.seen(from: localRegion) },
            warnings: clientWarnings.map { $0.seen(from: localRegion) }, omittedCount: omittedCount)
    }

    /// The items that neither region reports by itself, for `conclave status`.
    package var findings: [Finding] {
        gaps.map { $0.seen(from: localRegion) }.compactMap { item in
            StandbyGap(rawValue: item.code).map {
                Finding(
                    $0, severity: item.severity, subject: item.subject, text: item.text, advice: item.advice,
                    gracePeriod: .seconds(15))
            }
        } + refusalFindings
    }

    /// Precedes the finding with the same code, which allows the region time to elect a leader.
    private var unreachableStandbyItem: StandbyReport.Item? {
        guard let contactFailure, primary.region == localRegion else { return nil }
        return StandbyReport.Item(
            region: localRegion, code: ReplicasFindingCode.regionUnreachable.rawValue, severity: .warning,
            subject: "region \(standby.region)",
            text: "Region \(standby.region) \(contactFailure).", advice: "Bring back its nodes or the network.")
    }

    private var gaps: [StandbyReport.Item] {
        guard !rules.isEmpty else {
            return [
                item(
                    .noRule, fixIn: primary,
                    "No rule covers anything, so \(standby.region) gets only requested replicas.",
                    "conclave region standby add \(standby.region) --data-dir DIRECTORY")
            ]
        }
        return unknownItems + accountItems + coverageItems + featureItems
    }

    private var unknownItems: [StandbyReport.Item] {
        let describesRules = primary.facts?.primary?.rulesDigest == KeyReport.digest(of: rules).hex
        return [(primary, describesRules), (standby, standby.facts != nil)].compactMap { side, isCurrent in
            guard !isCurrent || side.isStale else { return nil }
            let text =
                isCurrent
                ? "Region \(side.region) has stopped reporting its state, so whatever has changed there since is unknown."
                : "Region \(side.region) has not reported its state for the current rules yet."
            var item = item(
                .unknown, about: side, fixIn: side, text,
                "Wait a few seconds after a new rule. Otherwise see that both regions have a leader and reach each other."
            )
            item.region = localRegion
            return item
        }
    }

    /// The home that one of the regions names. If they differ, that of the later takeover, and else the first by name.
    private var knownHome: String? {
        let regions = [primary.region, standby.region]
        let claims = [primary, standby].compactMap(\.facts).filter { regions.contains($0.accountsHome ?? "") }
        let epochs = claims.compactMap(\.accountsEpoch)
        let latest = epochs.count == claims.count ? claims.filter { $0.accountsEpoch == epochs.max() } : claims
        return latest.compactMap(\.accountsHome).min()
    }

    private var accountItems: [StandbyReport.Item] {
        // Both directions of the rules must advise the same home.
        let home = knownHome ?? (hasReverseRules ? min(primary.region, standby.region) : primary.region)
        return [(primary, standby), (standby, primary)].compactMap { side, other in
            // A former home has a finding of its own until it has rejoined.
            guard let facts = side.facts,
                !facts.findings.contains(where: { $0.code == ReplicasFindingCode.regionRejoinNeeded.rawValue })
            else { return nil }
            guard !facts.sharesAccounts else { return contestedAccountItem(of: side, facts, other: other.region) }
            let command = "\(side.region == home ? "share" : "follow") \(other.region)"
            return item(
                .accountsNotShared, about: side, fixIn: side,
                "Region \(side.region) does not share its accounts with the other, so no new replicas are created, "
                    + "and keys and rights do not follow."
                    + revokedKeysText(of: facts.divergedAccounts ?? [], other: other.region),
                "conclave region accounts \(command) --data-dir DIRECTORY")
        }
    }

    private func contestedAccountItem(of side: Side, _ facts: RegionFacts, other: String) -> StandbyReport.Item? {
        let contested = (facts.divergedAccounts ?? []).filter(\.isContested)
        guard let first = contested.first else { return nil }
        return item(
            .accountsNotShared, about: side, fixIn: side,
            "Accounts that have identities of their own in \(side.region), so that keys and rights do not follow, and "
                + "calls for \(other) are refused: \(list(Set(contested.map(\.account))))."
                + revokedKeysText(of: contested, other: other),
            facts.followsFormerPrimary == true
                ? "Take over the accounts too, since \(side.region) is the primary. \(other) must then rejoin once more: "
                    + "conclave region promote --from \(other) --data-dir DIRECTORY"
                : "conclave region accounts replace \(first.account.asShellWord) --data-dir DIRECTORY")
    }

    private func revokedKeysText(of accounts: [RegionFacts.DivergedAccount], other: String) -> String {
        let ids = Set(accounts.flatMap(\.revokedKeyIDs))
        return ids.isEmpty ? "" : " Access keys that were revoked there, and may still work in \(other): \(list(ids))."
    }

    private var coverageItems: [StandbyReport.Item] {
        guard let facts = primary.facts?.primary else { return [] }
        var items: [StandbyReport.Item] = []
        if facts.isBackfilling {
            items.append(
                item(
                    .backfillRunning, fixIn: primary,
                    "A new rule has not reached all existing secrets and parameters yet.",
                    "Wait. To see the progress: conclave region standby list --data-dir DIRECTORY"))
        }
        if let largest = facts.uncovered.groups.first {
            let groups = facts.uncovered.groups.map { "\($0.prefix) in account \($0.account) (\($0.count))" }
            items.append(
                item(
                    .uncovered, fixIn: primary,
                    "Secrets and parameters of \(primary.region) that no rule covers: \(facts.uncovered.count). "
                        + "By the start of their names: \(groups.joined(separator: ", ")).",
                    "conclave region standby add \(standby.region) --account \(largest.account.asShellWord) "
                        + "--prefix=\(largest.prefix.asShellWord) --data-dir DIRECTORY"))
        }
        return items
    }

    private var featureItems: [StandbyReport.Item] {
        guard let primaryFacts = primary.facts, let standbyFacts = standby.facts else { return [] }
        let (needed, present) = (primaryFacts.features, standbyFacts.features)
        let name = standby.region
        var items: [StandbyReport.Item] = []
        let accounts = Set(primaryFacts.primary?.rotatingAccounts ?? []).subtracting(standbyFacts.accountsWithRunner)
        if !accounts.isEmpty {
            items.append(
                item(
                    .noRunner, fixIn: standby,
                    "Accounts that rotate secrets in \(primary.region), and have no runner in \(name): \(list(accounts)).",
                    "Start one with a key of each account: "
                        + "conclave function runner --work-dir ~/conclave-runner"))
        }
        if let issuer = needed.signInIssuer, present.signInIssuer == nil {
            items.append(
                item(
                    .noSignIn, fixIn: standby, "People sign in to \(primary.region), but cannot sign in to \(name).",
                    "conclave sign-in enable --issuer \(issuer.asShellWord) --client-id CLIENT_ID "
                        + "--client-secret-file FILE --public-url \(needed.signInUrl?.asShellWord ?? "URL") --data-dir DIRECTORY"
                ))
        }
        let issuers = Set(needed.providerIssuers).subtracting(present.providerIssuers).filter {
            $0 != needed.signInIssuer
        }
        if let first = issuers.min() {
            items.append(
                item(
                    .noProviders, fixIn: standby,
                    "Identity providers whose keys \(primary.region) fetches, and \(name) may not: \(list(issuers)).",
                    "conclave operator provider allow \(first.asShellWord) --data-dir DIRECTORY"))
        }
        if needed.hasBackupSchedule, !present.hasBackupSchedule {
            items.append(
                item(
                    .noBackups, fixIn: standby,
                    "Region \(name) has no snapshot schedule, so a takeover ends the backups.",
                    "Give every node a snapshot-directory or snapshot-url, and run: "
                        + "conclave operator snapshot schedule --every 6h --data-dir DIRECTORY"))
        }
        let archiveAdvice = "Set audit-archive-url on every node, and restart it."
        if !needed.forwardsAuditTrail {
            items.append(
                item(
                    .noAuditArchive, .advice, about: primary, fixIn: primary,
                    "Region \(primary.region) neither archives nor forwards its audit trail, which would be lost with it.",
                    archiveAdvice))
        } else if !present.forwardsAuditTrail {
            items.append(
                item(
                    .noAuditArchive, fixIn: standby,
                    "Unlike \(primary.region), region \(name) neither archives nor forwards its audit trail.",
                    archiveAdvice))
        }
        return items
    }

    /// - Parameter subject: The standby, unless given.
    private func item(
        _ gap: StandbyGap, _ severity: Finding.Severity? = nil, about subject: Side? = nil, fixIn side: Side,
        _ text: String, _ advice: String
    ) -> StandbyReport.Item {
        StandbyReport.Item(
            region: side.region, code: gap.rawValue, severity: severity ?? gap.entry.severity,
            subject: "region \((subject ?? standby).region)",
            text: text, advice: advice)
    }

    private func list(_ names: Set<String>) -> String {
        let listed = names.sorted().prefix(RegionFacts.listedMax)
        return listed.joined(separator: ", ")
            + (names.count > listed.count ? " and \(names.count - listed.count) more" : "")
    }
}

extension StandbyQueries {
    /// Returns one comparison for each direction in which this region and `region` have rules.
    ///
    /// - Parameter localFacts: This region's facts, if they have just been collected; nil for the stored ones.
    package func comparisons(with region: String, localFacts: RegionFacts? = nil, at now: Timestamp) throws
        -> [StandbyComparison]
    {
        func storedSide(_ author: StoredFacts.Author, named name: String) throws -> StandbyComparison.Side {
            guard let row = try store.get(StoredFacts.key(author, of: region)) else { return .init(region: name) }
            return .init(
                region: name, facts: row.facts, storedAt: row.storedAt,
                isStale: row.ageSeconds(at: now) > StoredFacts.staleSeconds)
        }
        let local =
            try localFacts.map { .init(region: store.scope.region, facts: $0) }
            ?? storedSide(.local, named: store.scope.region)
        let remote = try storedSide(.remote, named: region)
        var comparisons = try [StandbyRecord.Direction.outgoing, .incoming].compactMap { direction in
            try records(direction).first { $0.region == region }.map {
                let (primary, standby) = direction == .outgoing ? (local, remote) : (remote, local)
                return StandbyComparison(
                    primary: primary, standby: standby, rules: $0.rules, localRegion: store.scope.region)
            }
        }
        for index in comparisons.indices { comparisons[index].hasReverseRules = comparisons.count > 1 }
        return comparisons
    }
}

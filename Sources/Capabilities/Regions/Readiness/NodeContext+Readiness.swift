internal import API
internal import Crypto
internal import Node
internal import Replicas
internal import Standby
internal import Telemetry
internal import Operator
internal import Processes
internal import Rotation
internal import State

/// Collects this region's ``RegionFacts``.
extension NodeContext {
    /// `uncovered` and `keys` are the results of a recent scan, or nil to scan now.
    func regionFacts(for region: String, uncovered: RegionFacts.Uncovered? = nil, keys: KeyFacts? = nil) async throws
        -> RegionFacts
    {
        let home = try store.sharedAccounts.home()
        var facts = try await runBlocking { [store] in
            RegionFacts(
                sharesAccounts: home?.includes(region) == true,
                primary: try store.standby.primaryFacts(for: region, uncovered: uncovered))
        }
        facts.accountsHome = home?.region
        facts.accountsEpoch = home?.promotionEpoch
        facts.divergedAccounts = try store.standby.divergedAccounts(from: region)
        if facts.divergedAccounts?.contains(where: \.isContested) == true,
            try await runBlocking({ [store] in try store.standby.followsFormerPrimary(region) })
        {
            facts.followsFormerPrimary = true
        }
        facts.supportsFailoverByName = true
        facts.certificate = try certificateFacts()
        facts.keys = try await runBlocking { [store] in try keys ?? KeyFacts(in: store, for: region) }
        for case let source as any ReadinessSource in capabilities {
            try source.addFeatures(to: &facts.features, on: self)
        }
        let runners = try services().state.component(RunnerRegistry.self)
        let remoteAccounts = try store.get(StoredFacts.key(.remote, of: region))?.facts?.primary?.rotatingAccounts ?? []
        for account in remoteAccounts.prefix(RegionFacts.rotatingAccountsMax).compactMap({ AccountID($0) })
        where try await runners.hasActiveRunner(in: account) {
            facts.accountsWithRunner.append(account.description)
        }
        let statusFindings = try await statusReport().findings
        let unavailableCodes = [NodeFindingCode.nodeUnreachable, .nodeSealed].map(\.rawValue)
        let nodes = Set(statusFindings.filter { unavailableCodes.contains($0.code) }.map(\.subject))
        if !nodes.isEmpty { facts.unavailableNodes = Array(nodes.sorted().prefix(RegionFacts.listedMax)) }
        let findings = try await findings(concerning: region, statusFindings: statusFindings)
        facts.findings = findings.prefix(RegionFacts.listedMax).map { StandbyReport.Item($0, in: store.scope.region) }
        facts.omittedFindingCount = UInt32(clamping: findings.count - facts.findings.count)
        return facts
    }

    /// Includes replication faults that are still in their grace period, since a takeover would not wait for it.
    private func findings(concerning region: String, statusFindings: [Finding]) async throws -> [Finding] {
        let replicas = try capability(ReplicasCapability.self)
        let all = try await replicas.replicationFindings() + statusFindings
        let thirdRegions = Set(try store.replicas.regions().map(\.region.name)).subtracting([region])
        return StatusReport(findings: all).findings.filter { finding in
            // A report computes the gaps and the policies itself. Too many findings would make it "not ready".
            guard findingCatalog.concernsStandby(finding), StandbyGap(rawValue: finding.code) == nil,
                finding.code != StandbyWarning.policyRefuses.rawValue
            else { return false }
            let words = "\(finding.subject) \(finding.text)".split { !$0.isLetter && !$0.isNumber && $0 != "-" }
            return words.contains(region[...]) || thirdRegions.isDisjoint(with: words.map(String.init))
        }
    }
}

extension StandbyQueries {
    fileprivate func divergedAccounts(from region: String) throws -> [RegionFacts.DivergedAccount]? {
        // A former home's accounts follow when it rejoins, which has a finding of its own.
        guard try store.sharedAccounts.home()?.isTakenOver != true else { return nil }
        let rules = try (records(.outgoing) + records(.incoming)).filter { $0.region == region }.flatMap(\.rules)
        let contested = Set(try store.sharedAccounts.syncStates().filter { $0.syncState == .contested }.map(\.account))
        let revokedKeyIDs = try store.sharedAccounts.locallyRevokedKeyIDs()
        let accounts = contested.union(revokedKeyIDs.keys)
            .filter { account in rules.contains { $0.account == nil || $0.account == account } }
            .sorted { $0.description < $1.description }.prefix(RegionFacts.listedMax)
            .map {
                RegionFacts.DivergedAccount(
                    account: $0.description, isContested: contested.contains($0),
                    revokedKeyIDs: Array(revokedKeyIDs[$0, default: []].prefix(RegionFacts.listedMax)))
            }
        return accounts.isEmpty ? nil : accounts
    }

    fileprivate func primaryFacts(for region: String, uncovered: RegionFacts.Uncovered?) throws -> RegionFacts.Primary?
    {
        guard let record = try records(.outgoing).first(where: { $0.region == region }) else { return nil }
        let lag = try RegionLag(of: region, in: store, at: WallClock.now)
        let accounts = try store.rotations.rotatingAccounts().filter { account in
            record.rules.contains { $0.account == nil || $0.account == account }
        }
        return RegionFacts.Primary(
            rulesDigest: KeyReport.digest(of: record.rules).hex, isBackfilling: record.backfill != nil,
            pendingChanges: lag.changeCount, lagSeconds: Int(lag.seconds),
            uncovered: try uncovered ?? uncoveredResources(by: record),
            rotatingAccounts: Array(accounts.map(\.description).sorted().prefix(RegionFacts.rotatingAccountsMax)))
    }
}

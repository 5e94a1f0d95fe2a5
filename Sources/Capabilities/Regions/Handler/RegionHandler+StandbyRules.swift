internal import CommandLine
internal import Logging
internal import RegionLinks
internal import Replicas
internal import Standby
internal import State

/// Operator commands for standby rules.
extension RegionHandler {
    private static let keyComparisonTimeout = Duration.seconds(5)

    /// Long enough for a standby to report a change.
    private static let standbyReportTimeout = Duration.seconds(8)

    func addStandbyRules(_ rules: [StandbyRule], for region: String) async throws {
        try validateName(region)
        try await localCluster.handle.catchUp()
        if let record = try localCluster.store.replicas.region(region) { try await refreshLevel(of: record.region) }
        try await propose(.addRules(region: region, rules), for: region, "no rule is added")
        localCluster.logger.notice("an operator added a standby rule", metadata: ["region": "\(region)"])
    }

    /// Returns what the region has last reported; nil if that is stale.
    func freshFacts(of region: String) throws -> StoredFacts? {
        try localCluster.store.get(StoredFacts.key(.remote, of: region)).flatMap {
            $0.ageSeconds(at: localCluster.clock()) <= StoredFacts.staleSeconds ? $0 : nil
        }
    }

    /// Waits for a standby to report that it shares the accounts, and returns a warning if it does not.
    func accountSharingWarning(for region: String) async throws -> String? {
        let store = localCluster.store
        let deadline = localCluster.runtime.now + Self.standbyReportTimeout
        func sharesAccounts() throws -> Bool? {
            try freshFacts(of: region)?.facts?.sharesAccounts
        }
        while localCluster.runtime.now < deadline, try sharesAccounts() != true,
            try store.replicas.deliveryPermission(to: region).isAllowed
        {
            try await localCluster.runtime.sleep(for: .milliseconds(50))
        }
        let verb = try store.sharedAccounts.home()?.region == region ? "share" : "follow"
        let command = "conclave region accounts \(verb) \(store.scope.region)"
        return switch try sharesAccounts() {
        case true?: nil
        case false?:
            "Region \(region) does not \(verb) the accounts yet, so it gets no new replicas. Run there: \(command)"
        case nil:
            "Region \(region) has not confirmed that it \(verb)s the accounts. It gets no replicas without: \(command)"
        }
    }

    func removeStandbyRules(_ rules: [StandbyRule], for region: String) async throws {
        try await localCluster.handle.catchUp()
        try checkRemovable(rules, for: region)
        try await propose(.removeRules(region: region, rules), for: region, "no rule is removed")
        localCluster.logger.notice("an operator removed a standby rule", metadata: ["region": "\(region)"])
    }

    /// - Throws: ``CommandFailure`` unless the rules are this region's own.
    func checkRemovable(_ rules: [StandbyRule], for region: String) throws {
        try validateName(region)
        let store = localCluster.store
        func hasRules(_ direction: StandbyRecord.Direction) throws -> Bool {
            try store.standby.records(direction).contains { $0.region == region && rules.allSatisfy($0.rules.contains) }
        }
        guard try !hasRules(.outgoing) else { return }
        if try hasRules(.incoming) {
            throw CommandFailure(
                "no rule is removed: this region is the standby, and the rule belongs to \(region); "
                    + "run 'conclave region standby remove \(store.scope.region)' there, with the same options")
        }
        if try store.replicas.region(region) == nil {
            try requireSuccess(.failed(.region(.regionNotFound(region))), "no rule is removed")
        }
        throw CommandFailure("no rule is removed: \(StandbyFailure.ruleNotFound.reason(region: region))")
    }

    private func propose(_ command: StandbyCommand, for region: String, _ consequence: String) async throws {
        let outcome = try await localCluster.handle.proposeAndWait(.standby(command))
        let reason: String
        switch outcome {
        case .failed(.refusal(StandbyFailure.accountsNotShared)):
            reason = "\(StandbyFailure.accountsNotShared.reason(region: region)); \(try stepToShare(with: region))"
        case .failed(.refusal(let failure as StandbyFailure)): reason = failure.reason(region: region)
        case .failed(.accountNotFound): reason = "this region has no such account"
        default: return try requireSuccess(outcome, consequence)
        }
        throw CommandFailure("\(consequence): \(reason)")
    }

    private func stepToShare(with region: String) throws -> String {
        let local = localCluster.store.scope.region
        let home = try localCluster.store.sharedAccounts.home()
        if let home, home.isTakenOver { return "run 'conclave region rejoin \(home.region)' here first" }
        let sharer = home?.region ?? local
        return "run 'conclave region accounts share \(region)' \(sharer == local ? "here" : "in \(sharer)"), and "
            + "'conclave region accounts follow \(sharer)' in \(region) unless it follows already"
    }

    /// Waits for the keys to be compared under the current rules, and returns the warnings about keys and policies.
    func policyWarningsAfterKeyComparison(with region: String) async throws -> [String] {
        let store = localCluster.store
        let rules = try store.standby.records(.outgoing).first { $0.region == region }?.rules ?? []
        let deadline = localCluster.runtime.now + Self.keyComparisonTimeout
        while localCluster.runtime.now < deadline,
            try store.standby.keyReport(.outgoing, of: region)?.rulesDigest != KeyReport.digest(of: rules)
        {
            try await localCluster.runtime.sleep(for: .milliseconds(50))
        }
        return try await localCluster.runtime.runBlocking { try store.standbyKeys.policyWarnings(for: region) }
    }
}

extension StandbyFailure {
    fileprivate func reason(region: String) -> String {
        switch self {
        case .regionNeedsUpgrade:
            "region '\(region)' has not reported a finished upgrade; 'conclave region list' shows why"
        case .accountsNotShared: "the regions do not share their accounts"
        case .tooManyRules: "a region has at most \(StandbyRule.countMax) rules; use shorter prefixes"
        case .nameTakenOver: "a standby has taken over this name; run 'conclave region rejoin' first"
        case .ruleNotFound: "there is no such rule; 'conclave region standby list' shows those that there are"
        }
    }
}

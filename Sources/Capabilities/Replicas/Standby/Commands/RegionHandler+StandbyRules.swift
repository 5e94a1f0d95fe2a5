internal import Logging
internal import State

/// Operator commands for standby rules.
extension RegionHandler {
    func addStandbyRules(_ rules: [StandbyRule], for region: String) async throws {
        try validateName(region)
        try await localCluster.handle.catchUp()
        guard try localCluster.store.level() >= .v0_10 else {
            throw RegionAdminFailure(description: "no rule is added: this cluster has not finished its upgrade")
        }
        if let record = try localCluster.store.region(region),
            try localCluster.store.level(ofRegion: region) ?? .v0_1 < .v0_10
        {
            try await refreshLevel(of: record.region)
        }
        try await propose(.addRules(region: region, rules), for: region, "no rule is added")
        localCluster.logger.notice("an operator added a standby rule", metadata: ["region": "\(region)"])
    }

    func removeStandbyRules(_ rules: [StandbyRule], for region: String) async throws {
        try validateName(region)
        try await propose(.removeRules(region: region, rules), for: region, "no rule is removed")
        localCluster.logger.notice("an operator removed a standby rule", metadata: ["region": "\(region)"])
    }

    private func propose(_ command: StandbyCommand, for region: String, _ consequence: String) async throws {
        let outcome = try await localCluster.handle.proposeAndWait(.standby(command))
        let reason: String
        switch outcome {
        case .failed(.refusal(let failure as StandbyFailure)): reason = failure.reason(region: region)
        case .failed(.accountNotFound): reason = "this region has no such account"
        default: return try requireSuccess(outcome, consequence)
        }
        throw RegionAdminFailure(description: "\(consequence): \(reason)")
    }
}

extension StandbyFailure {
    fileprivate func reason(region: String) -> String {
        switch self {
        case .regionNeedsUpgrade:
            "region '\(region)' has not reported that it runs release 0.10.0; finish its upgrade, "
                + "and see that the regions reach each other"
        case .accountsNotShared:
            "the regions do not share their accounts; "
                + "run 'conclave region accounts share \(region)' here, and 'follow' there"
        case .tooManyRules: "a region has at most \(StandbyRule.countMax) rules; use shorter prefixes"
        case .ruleNotFound: "there is no such rule; 'conclave region standby list' shows those that there are"
        }
    }
}

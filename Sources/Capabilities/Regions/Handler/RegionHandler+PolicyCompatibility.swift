internal import CommandLine
internal import Identities
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import State

/// Prevents sharing accounts with a region that cannot evaluate their policies. Release 0.8.0 does not have most
/// AWS-managed policies, and refuses every call of a user or role that has an unknown one attached. Release 0.9.0
/// ignores grants to teams and people, release 0.10.0 knows only a single team as their approvers, and release 0.11.0
/// cannot read a grant to audit.
extension RegionHandler {
    /// How long to wait for the first greeting of a region that cannot be dialled.
    private static let greetingTimeout = Duration.seconds(5)

    /// - Throws: If an account has grants, or uses an AWS-managed policy, that the region's release may not have.
    func requirePolicies(areKnownTo region: String) async throws {
        try await localCluster.handle.catchUp()
        let storedLevel = try localCluster.store.replicas.level(ofRegion: region) ?? .v0_1
        guard let record = try localCluster.store.replicas.region(region), storedLevel < .v0_12 else { return }
        let (grants, policyInUse) = try newerFeaturesInUse()
        guard storedLevel < grants?.level ?? .v0_1 || policyInUse != nil && storedLevel < .v0_9 else { return }
        let level = try await refreshLevel(of: record.region) ?? storedLevel
        if let grants, level < grants.level {
            let (kind, release) =
                switch grants.level {
                case .v0_10: ("to teams or people", "0.10.0")
                case .v0_11: ("with a list of approvers", "0.11.0")
                default: ("to audit", "0.12.0")
                }
            throw CommandFailure(
                "the accounts are not shared: account \(grants.account) has grants \(kind), and region "
                    + "'\(region)' has not reported that its upgrade to release \(release) is complete; finish the "
                    + "upgrade there and see that the regions reach each other, or revoke the grants")
        }
        guard let (account, policy) = policyInUse, level < .v0_9 else { return }
        throw CommandFailure(
            "the accounts are not shared: account \(account) uses the policy \(policy), which release 0.8.0 lacks, and region "
                + "'\(region)' has not reported that its upgrade to release 0.9.0 is complete; finish the upgrade there and see that the "
                + "regions reach each other, or stop using the policy")
    }

    /// Returns the feature level that the region reports in a greeting, if any. The stored level is not enough: it
    /// is missing right after pairing, and stale right after an upgrade.
    @discardableResult
    func refreshLevel(of region: Region) async throws -> FeatureLevel? {
        guard region.endpoints.isEmpty else {
            guard
                let level = try? await RegionDialer(localCluster: localCluster, region: region, group: group).connect()
                    .greeting
                    .level
            else { return nil }
            try await localCluster.updateLevel(level, ofRegion: region.name)
            return level
        }
        let deadline = localCluster.runtime.now + Self.greetingTimeout
        while localCluster.runtime.now < deadline, try localCluster.store.replicas.level(ofRegion: region.name) == nil {
            try await localCluster.runtime.sleep(for: .milliseconds(100))
        }
        return try localCluster.store.replicas.level(ofRegion: region.name)
    }

    /// Finds the account whose grants need the highest level, and one that uses an AWS-managed policy that
    /// release 0.8.0 does not have.
    private func newerFeaturesInUse() throws -> (
        grants: (account: AccountID, level: FeatureLevel)?, policy: (AccountID, String)?
    ) {
        let store = localCluster.store
        var grants: (account: AccountID, level: FeatureLevel)?
        var policyInUse: (AccountID, String)?
        for account in try store.accounts() {
            let emptyIdentities = AccountIdentities(account: account.description, partition: store.scope.partition)
            var identities = emptyIdentities
            for row in try store.identities(of: account, after: 0)?.changedRows ?? [] {
                try identities.load(key: row.key, content: row.content)
            }
            for grant in identities.allGrants {
                let level: FeatureLevel =
                    grant.right == .audit ? .v0_12 : grant.approval?.approverList != nil ? .v0_11 : .v0_10
                if level > grants?.level ?? .v0_1 { grants = (account, level) }
            }
            policyInUse =
                policyInUse ?? identities.additionalAWSPolicy(addedSince: emptyIdentities).map { (account, $0) }
        }
        return (grants, policyInUse)
    }
}

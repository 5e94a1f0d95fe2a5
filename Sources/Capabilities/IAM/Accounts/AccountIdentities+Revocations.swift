internal import AWSClient
package import Identities
internal import Providers
package import State

extension AccountIdentities {
    /// Records what the pending changes take from the grants of applied files, and what they give again. Call it after
    /// every change by hand, and after the check of the account's size, which must not prevent a revocation.
    ///
    /// - Parameter now: In seconds since 1970.
    package mutating func trackRevocations(
        since old: AccountIdentities, by caller: String, at now: Int64, in store: StateStore
    ) throws {
        try trackRevocations(since: old, by: caller, at: now, isSupported: { try Self.isSupported($0, in: store) })
    }

    /// - Parameter isSupported: Whether all nodes, and all regions that share the account, have a level.
    package mutating func trackRevocations(
        since old: AccountIdentities, by caller: String, at now: Int64, isSupported: (FeatureLevel) throws -> Bool
    ) rethrows {
        let tracker = RevocationTracker(
            since: old, jobAudience: JobToken.audience(account: account), filesMax: ManagedBy.countMax
        ) { roleName, trustPolicy in
            RepositoryTrust(
                roleName: roleName, trustPolicy: trustPolicy, partition: old.partition, account: old.account
            )
            .map { ($0.jobs, $0.repositoryID) }
        }
        tracker.endRestoredRevocations(in: &self)
        let losses = tracker.losses(in: self)
        guard !losses.isEmpty, try isSupported(.v0_12) else { return }
        let withDetails = try isSupported(.v0_13)
        for loss in losses where withDetails || loss.isRemoval {
            tracker.record(loss, by: caller, at: now, withDetails: withDetails, in: &self)
        }
    }
}

extension AccountIdentities {
    /// Whether all nodes, and all regions that share an account, have a level.
    package static func isSupported(_ level: FeatureLevel, in store: StateStore) throws -> Bool {
        try store.level() >= level && store.downstreamClusters(below: level).isEmpty
    }

    /// Keeps the files that name a person from giving them anything new. It needs feature level 12.
    ///
    /// - Parameter now: In seconds since 1970.
    package mutating func recordOffboarding(of person: AccessGrant.Grantee, by caller: String, at now: Int64) {
        putOffboarding(of: person, by: caller, at: now, filesMax: ManagedBy.countMax)
    }
}

extension RepositoryTrust {
    package var jobs: GrantedAccess.Jobs {
        GrantedAccess.Jobs(issuer: issuer, repository: repository, branch: branch, environment: environment)
    }
}

internal import AWSClient
package import Identities
internal import Providers

extension AccountIdentities {
    /// Records what the pending changes take from the grants of applied files, and what they give again. Call it after
    /// every change by hand, and after the check of the account's size, which must not prevent a revocation.
    ///
    /// - Parameter now: In seconds since 1970.
    package mutating func trackRevocations(since old: AccountIdentities, by caller: String, at now: Int64) {
        let tracker = RevocationTracker(
            since: old, jobAudience: JobToken.audience(account: account), filesMax: ManagedBy.countMax
        ) { roleName, trustPolicy in
            RepositoryTrust(
                roleName: roleName, trustPolicy: trustPolicy, partition: old.partition, account: old.account
            )
            .map { ($0.jobs, $0.repositoryID) }
        }
        tracker.endRestoredRevocations(in: &self)
        for loss in tracker.losses(in: self) { tracker.record(loss, by: caller, at: now, in: &self) }
    }

    /// Keeps the files that name a person from giving them anything new.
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

package import API
internal import Access
package import Identities
internal import State

/// Lets IAM operations read and change users, groups, roles and policies. It applies the rules of `Identities` and maps
/// failures to AWS's errors.
extension Call {
    /// Reads the identities of the caller's account. The read reflects every write that was acknowledged before this
    /// call.
    func identities<Output: Sendable>(
        _ read: @escaping @Sendable (AccountIdentities) throws(IdentityFailure) -> Output
    ) throws(APIError) -> Reply<Output> {
        try currentAccount().map { account throws(APIError) in
            try mappingIAMErrors { () throws(IdentityFailure) in try read(account.identities.cachingOtherAccounts) }
        }
    }

    /// Changes the identities of the caller's account. After a concurrent change, `changeCommand` runs again on the newer
    /// identities.
    ///
    /// - Parameter isByHand: False for a change of `conclave apply`, whose removals are no revocations.
    package func changeIdentities<Output: Sendable>(
        isByHand: Bool = true, _ change: @escaping @Sendable (inout AccountIdentities) throws(IdentityFailure) -> Output
    ) throws(APIError) -> Reply<Output> {
        try changeIdentities(attemptsLeft: Authorizer.attemptsMax, isByHand: isByHand, change)
    }

    private func changeIdentities<Output: Sendable>(
        attemptsLeft: Int, isByHand: Bool,
        _ change: @escaping @Sendable (inout AccountIdentities) throws(IdentityFailure) -> Output
    ) throws(APIError) -> Reply<Output> {
        try currentAccount().flatMap { account throws(APIError) in
            var identities = account.identities
            let output = try mappingIAMErrors { () throws(IdentityFailure) in
                let output = try change(&identities)
                try identities.checkGrowth(since: account.identities)
                return output
            }
            if isByHand { identities.trackRevocations(since: account.identities, by: principal.arn, at: epochSeconds) }
            let command = account.changeCommand(to: identities)
            guard !command.rows.isEmpty else { return .now(output) }
            guard command.rows.allSatisfy(\.fitsInLogEntry) else {
                throw APIError(
                    .identity(.limitExceeded),
                    "The policy documents of this entity are too long together. Remove white space from them.")
            }
            return try services.changeQueue.propose(.changeIdentities(command), self).flatMap {
                outcome throws(APIError) in
                guard case .failed(let failure) = outcome else { return .now(output) }
                // Only root retries here. The permissions of other callers are part of the changed account, so their
                // whole call must be authorized again.
                guard failure == .accessChanged, principal.kind == .root, attemptsLeft > 1 else {
                    throw APIError(failure)
                }
                return try changeIdentities(attemptsLeft: attemptsLeft - 1, isByHand: isByHand, change)
            }
        }
    }

    private func currentAccount() throws(APIError) -> Reply<IdentityCache.Account> {
        try whenCurrent().map { call throws(APIError) in
            guard let account = try services.identities.currentAccount(call.account) else { throw .internalFailure }
            return account
        }
    }

    private func mappingIAMErrors<Output>(_ body: () throws(IdentityFailure) -> Output) throws(APIError) -> Output {
        do { return try body() } catch { throw APIError(.identity(error.code), error.message) }
    }
}

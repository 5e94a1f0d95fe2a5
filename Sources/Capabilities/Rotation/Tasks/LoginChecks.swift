internal import API
internal import LMDB
package import Secrets
package import State

/// Requests login checks for a set of rotations, and reports on them. The checks are replicated state, so they
/// continue when the caller or its node is gone.
package enum LoginChecks {
    /// Holds the rotations of `secrets`, and queues a check of each login. Safe to repeat.
    ///
    /// - Returns: Whether every request was applied.
    package static func request(for secrets: [SecretARN], with state: StateHandle) async -> Bool {
        await state.propose(.checkLogin, for: secrets)
    }

    package struct Progress: Codable, Sendable {
        package var pendingCount = 0
        /// Whether a runner is executing a test in an account that has pending checks.
        package var isRunning = false
    }

    /// A login that is not known to work.
    package struct Problem: Codable, Sendable {
        package enum Status: String, Codable { case refused, unchecked }

        package let arn: String
        package let status: Status
        package let detail: String
    }
}

extension StateHandle {
    private static let rotationBatchSize = 200

    /// Proposes the command for each secret, in batches.
    ///
    /// - Returns: Whether every command was applied.
    func propose(_ command: RotationCommand, for secrets: [SecretARN]) async -> Bool {
        for start in stride(from: 0, to: secrets.count, by: Self.rotationBatchSize) {
            let commands = secrets[start...].prefix(Self.rotationBatchSize).map {
                (account: $0.account, command: Command.rotation($0.reference, command))
            }
            do { _ = try await propose(all: commands) } catch { return false }
        }
        return true
    }
}

extension RotationQueries {
    /// Returns the secrets of all accounts that this cluster rotates, except those that have no login.
    package func secretsWithRotatedLogins() throws -> [SecretARN] {
        let accounts = try store.withIndex(RotationGroup.self) { index, _ in Set(index.entries.keys.map(\.account)) }
        var secrets: [SecretARN] = []
        for account in accounts {
            var query = ListQuery(account: account)
            repeat {
                let page = try store.secrets.list(query, through: .unrestricted) {
                    $0.rotation?.settings?.isEnabled == true && $0.primaryRegion == nil
                }
                try store.environment.read { txn in
                    for record in page.records {
                        guard let function = record.rotation?.settings?.function,
                            try loginCheckSupport(of: function, in: account, txn) != .noLogin
                        else { continue }
                        secrets.append(store.secrets.arn(of: record))
                    }
                }
                query.cursor = page.next
            } while query.cursor != nil
        }
        return secrets
    }

    package func loginCheckProgress() throws -> LoginChecks.Progress {
        let pendingCounts = try store.withIndex(RotationGroup.self) { index, _ in
            index.entries.filter { $0.key.kind == .loginCheckPending }.map { ($0.key.account, $0.value.count) }
        }
        var progress = LoginChecks.Progress()
        for (account, count) in pendingCounts {
            progress.pendingCount += count
            for invocation in try store.functions.claimedInvocations(of: account) {
                if case .rotationStep(_, _, _, isTest: true) = invocation.purpose { progress.isRunning = true }
            }
        }
        return progress
    }

    /// Returns the secrets whose login is refused or unchecked.
    package func unverifiedLogins() throws -> [(arn: SecretARN, problem: LoginChecks.Problem)] {
        try store.withIndex(RotationGroup.self) { index, txn in
            var logins: [(arn: SecretARN, problem: LoginChecks.Problem)] = []
            for (group, entries) in index.entries where [.loginRefused, .loginUnchecked].contains(group.kind) {
                for entry in entries {
                    guard let (rotation, arn) = try rotationWithARN(row: entry.key, of: group.account, in: txn) else {
                        continue
                    }
                    let problem = LoginChecks.Problem(
                        arn: "\(arn)", status: group.kind == .loginRefused ? .refused : .unchecked,
                        detail: try loginProblemCause(of: rotation, in: txn))
                    logins.append((arn, problem))
                }
            }
            return logins.sorted { $0.problem.arn < $1.problem.arn }
        }
    }

    /// Says why a login is not known to work, in whole sentences that are safe to log.
    func loginProblemCause(of rotation: SecretRotation, in txn: borrowing ReadTransaction) throws -> String {
        guard let login = rotation.login, let function = rotation.settings?.function else { return "" }
        if login.isCheckPending { return "A check is waiting for a runner, or running." }
        let failure = rotation.events.last { $0.kind == .testFailed }
        if login.verdict == .unsupported, failure.map({ $0.at < login.since }) ?? true {
            return "The function is not built in, or does not exist."
        }
        let error = try loggableError(of: failure, by: function, in: txn)
        return login.verdict == .unsupported ? "The function's own test has failed. \(error)" : error
    }
}

internal import LMDB
package import RotationClient
package import Secrets
package import State

/// What a search for copies needs to know of a secret's rotation.
package struct RotatingLogin: Sendable {
    /// Nil unless a built-in function rotates an application's login in this region, or did until it was turned off.
    package var shape: LoginShape?
    /// Whether ``shape`` is nil only because the KMS key of the function's variables is unusable.
    package var isShapeUnknown = false
    package var binding: BoundLogin?
    /// Whether a rotation leaves the current login working, and ends the previous one.
    package var keepsCurrentLogin = false
    package var hasFunction = false
    package var isEnabled = false
    package var hasRotated = false
    package var hasPendingPassword = false
    /// When the scheduler begins the next rotation. Nil while one is under way.
    package var dueAt: Timestamp?
    package var owedEnding: LoginEnding?
    /// When a rotation or a check last logged in.
    package var passedAt: Timestamp?
}

extension RotationQueries {
    package func rotatingLogin(of record: SecretRecord) throws -> RotatingLogin {
        var login = RotatingLogin()
        let function: LambdaFunction? = try store.environment.read { txn in
            guard let rotation = try rotation(of: record.number, in: txn) else { return nil }
            login.binding = rotation.settings?.boundLogin
            login.hasFunction = rotation.functionSource != nil
            login.isEnabled = rotation.isEnabledOrDormant
            login.hasRotated = rotation.lastRotatedAt != nil
            login.hasPendingPassword = rotation.run?.isTest != true && record.unfinishedVersion != nil
            if rotation.run == nil, rotation.login?.holdsRotation != true {
                login.dueAt = rotation.nextTryAt(secret: record.number)
            }
            login.owedEnding = rotation.owedEnding
            let lastTest = rotation.events.last { $0.kind == .testSucceeded }
            login.passedAt = [rotation.lastRotatedAt, rotation.evidence?.passedAt, lastTest?.at].compactMap { $0 }.max()
            guard let source = rotation.functionSource, let kind = try databaseFunctionKind(of: rotation, in: txn),
                kind != .endsPersonalLogin, try store.secrets.primaryRegion(of: record, in: txn) == nil
            else { return nil }
            login.keepsCurrentLogin = kind == .addsLogin
            return try self.function(of: source, in: txn)
        }
        guard let function else { return login }
        login.isShapeUnknown = try function.variables(in: store) == nil
        if !login.isShapeUnknown { login.shape = try function.loginShape(in: store) ?? LoginShape(form: .json) }
        return login
    }

    /// Returns the accounts in which a built-in function rotates an application's login.
    package func accountsWithSharedLogins(except known: Set<AccountID>) throws -> Set<AccountID> {
        try store.withIndex(RotationFunctionGroup.self) { index, txn in
            var accounts = known
            for source in index.entries.keys.map(\.source) where !accounts.contains(source.key.account) {
                let kind = try function(of: source, in: txn).flatMap {
                    DatabaseFunctionKind(handler: $0.content.handler)
                }
                if kind != nil, kind != .endsPersonalLogin { accounts.insert(source.key.account) }
            }
            return accounts.subtracting(known)
        }
    }
}

package import API
internal import AuditRecords
package import KMS
package import Keyring
package import Policies
package import State

/// What Secrets Manager does with KMS keys in its caller's name, with its errors (behaviour section 5, kms-api.md section 10).
extension Call {
    /// AWS tries a key that a secret is to get with this in the place of a version.
    package static let trial = VersionID("RequestToValidateKeyAccess")

    /// What a `KmsKeyId` names that a secret is to get. Call it behind ``current()``.
    ///
    /// - Parameter former: The mere name that the secret has, which may be given again.
    /// - Returns: Nil for the default key.
    package func checkedKey(named text: String, for secret: SecretARN, former: String? = nil) throws(APIError) -> LoadedKey? {
        guard !text.isEmpty else { return nil }
        let name = try? keyName(text, in: secret.account)
        let found: LoadedKey
        do throws(APIError) {
            found = try key(named: text, in: secret.account)
            // That key serves parameters alone.
            if found.id.isParameterDefault { throw APIError(key: (name ?? .key(found.id)).notFound(in: services.scope)) }
        } catch {
            guard error.code == .kms(.notFound) else { throw error }
            let level = try store.ask { try $0.level() }
            if level < .v0_6 || text == former { return nil }
            guard name?.account ?? account == account else { throw .keyNotAllowed }
            throw passOn(error, as: .invalidParameter, "The operation failed because of an invalid KMS key:")
        }
        if found.id.isDefault, found.id.account == secret.account { return nil }
        try requireThroughSecret([.generateDataKey, .decrypt], found, secret: secret, version: Self.trial, alias: name?.aliasName)
        switch found.failure {
        case nil: return found
        case .disabled?: throw APIError(.invalidParameter, "The operation failed because the specified KMS key is disabled.")
        case let failure?: throw passOn(APIError(key: failure), as: .preconditionNotMet, "The operation failed because of the KMS key's state:")
        }
    }

    /// `secretsmanager:KmsKeyArn`: one ARN for a key, whatever the request calls it. The default key goes by that of its alias.
    ///
    /// So does a key behind an alias of an account that has no say in the call: a refusal must not tell of that account's aliases.
    func keyARN(named text: String, for secret: SecretFacts?) throws(APIError) -> String {
        let (scope, owner) = (services.scope, secret?.account ?? account)
        guard let name = try? keyName(text, in: owner), name.account == account || name.account == owner && secret?.policy != nil,
            let key = try services.keys.key(name)
        else { return KMSKeyID.arn(of: text, at: scope.kmsARN(account: owner, "")) }
        return key.id.isDefault ? scope.kmsARN(account: name.account, DefaultKey.alias) : key.arn
    }

    /// What encrypts a version of a secret under its key, for a caller who may.
    package func encryption(under text: String, for secret: SecretARN, _ version: VersionID) throws(APIError) -> (
        key: LoadedKey, material: KeyMaterial
    ) {
        do throws(APIError) {
            let writer = KeyDirectory.Writer(rights: try services.authorizer.rights(of: self), keyID: text, owner: secret.account)
            if let key = services.keys.key(allowedTo: writer) { return (key, try key.material()) }
            let name = try keyName(text, in: secret.account)
            guard let key = try services.keys.key(name) else { throw APIError(key: name.notFound(in: services.scope)) }
            let isGeneral = try requireThroughSecret([.generateDataKey, .decrypt], key, secret: secret, version: version, alias: name.aliasName)
            if isGeneral { services.keys.remember(key, allowedTo: writer) }
            return (key, try key.material())
        } catch {
            throw passOn(error, as: .encryptionFailure, "Secrets Manager can't encrypt the secret value:")
        }
    }

    /// What decrypts a version, for a caller who may; nil for the default key.
    package func material(of stored: StoredVersion) throws(APIError) -> KeyMaterial? {
        guard let generation = KeyGeneration(reference: stored.keyReference) else {
            try checkDefaultKey(called: stored.hasOwnKey ? nil : stored.kmsKeyID, of: stored.arn.account)
            return nil
        }
        do throws(APIError) {
            let name = KeyName.key(generation.key)
            guard let key = try services.keys.key(name) else { throw APIError(key: name.notFound(in: services.scope)) }
            try requireThroughSecret([.decrypt], key, secret: stored.arn, version: stored.versionID)
            return try key.material(generation)
        } catch {
            throw undecryptable(error)
        }
    }

    /// The default key of an account is for its own callers (behaviour 2.2). Releases without KMS shared a secret that had any other name for it,
    /// and such a secret stays shared.
    package func checkDefaultKey(called name: String?, of owner: AccountID) throws(APIError) {
        guard owner == account || !DefaultKey.isMeant(by: name) else { throw .defaultKeyOfOtherAccount }
    }

    /// The caller hears no reason; the record of the call has it.
    ///
    /// - Returns: See ``KeyCheck/Verdict/isGeneral``.
    @discardableResult
    package func requireThroughSecret(
        _ actions: [Action], _ key: LoadedKey, secret: SecretARN, version: VersionID, alias: String? = nil
    ) throws(APIError) -> Bool {
        var isGeneral = true
        let check = try check(key, KeyUse(secret: secret, version: version, alias: alias))
        for action in actions {
            let verdict = try check.decide(action)
            isGeneral = isGeneral && verdict.isGeneral
            if verdict.isAllowed { continue }
            state.audit?.add { $0.add(.detail, "keyRefused=\(action.name) on \(key.arn)") }
            throw .keyNotAllowed
        }
        return isGeneral
    }

    package func undecryptable(_ error: APIError) -> APIError {
        passOn(error, as: .decryptionFailure, "Secrets Manager can't decrypt the secret value:")
    }

    /// An error of KMS inside one of Secrets Manager. Others stay as they are.
    private func passOn(_ error: APIError, as code: APIError.Code, _ words: String) -> APIError {
        guard let inner = error.code.name(in: "kms") else { return error }
        return APIError(code, "\(words) \(error.message ?? "null") \(KMS.origin(ofError: inner, in: requestID))")
    }
}

extension APIError {
    package static let keyNotAllowed = APIError(.accessDenied, "Access to KMS is not allowed")
}

extension AccountView {
    /// The same, whose writes are refused if the key has changed by the time they are applied.
    package func relying(on key: LoadedKey?) -> AccountView {
        guard let key, permit?.accounts.contains(key.basis) != true else { return self }
        var view = self
        view.permit = Permit(accounts: (permit?.accounts ?? []) + [key.basis], protection: permit?.protection)
        return view
    }
}

package import API
internal import AuditRecords
package import KMS
package import Keyring
package import Policies
package import State

/// How Secrets Manager uses KMS keys on its caller's behalf, and the errors that result (behaviour section 5,
/// kms-api.md section 10).
extension Call {
    /// The placeholder version ID that AWS uses to validate access to a key before assigning it to a secret.
    package static let keyValidationVersionID = VersionID("RequestToValidateKeyAccess")

    /// Resolves and validates the `KmsKeyId` to be assigned to a secret. Call it after ``current()``.
    ///
    /// - Parameter legacyKeyID: The secret's existing legacy key ID, which may be given again even though it names no
    ///   key.
    /// - Returns: Nil for the default key.
    package func validatedKey(named text: String, for secret: SecretARN, legacyKeyID: String? = nil) throws(APIError)
        -> LoadedKey?
    {
        guard !text.isEmpty else { return nil }
        let name = try? keyName(text, in: secret.account)
        let loadedKey: LoadedKey
        do throws(APIError) {
            loadedKey = try key(named: text, in: secret.account)
            // Parameter Store's default key cannot be used for secrets.
            if loadedKey.id.isParameterDefault {
                throw APIError(key: (name ?? .key(loadedKey.id)).notFound(in: services.scope))
            }
        } catch {
            guard error.code == .kms(.notFound) else { throw error }
            if text == legacyKeyID { return nil }
            guard name?.account ?? account == account else { throw .keyNotAllowed }
            throw wrapKMSError(error, as: .invalidParameter, "The operation failed because of an invalid KMS key:")
        }
        if loadedKey.id.isDefault, loadedKey.id.account == secret.account { return nil }
        try requireKeyAccessViaSecret(
            [.generateDataKey, .decrypt], loadedKey, secret: secret, version: Self.keyValidationVersionID,
            alias: name?.aliasName)
        switch loadedKey.failure {
        case nil: return loadedKey
        case .disabled?:
            throw APIError(.invalidParameter, "The operation failed because the specified KMS key is disabled.")
        case let failure? where loadedKey.record.spec != .symmetric:
            throw wrapKMSError(
                APIError(key: failure), as: .invalidParameter, "The operation failed because of an invalid KMS key:")
        case let failure?:
            throw wrapKMSError(
                APIError(key: failure), as: .preconditionNotMet, "The operation failed because of the KMS key's state:")
        }
    }

    /// The value of `secretsmanager:KmsKeyArn`: one canonical ARN for a key, however the request names it. The default
    /// key is represented by its alias's ARN.
    ///
    /// An alias is left unresolved if it belongs to an account that is not involved in the call, so that a refusal
    /// reveals nothing about that account's aliases.
    func keyARN(named text: String, for secret: ParsedSecretAttributes?) throws(APIError) -> String {
        let scope = services.scope
        let owner = secret?.account ?? account
        guard let name = try? keyName(text, in: owner),
            name.account == account || name.account == owner && secret?.policy != nil,
            let key = try services.keys.key(name)
        else { return KMSKeyID.arn(of: text, at: scope.kmsARN(account: owner, "")) }
        return key.id.isDefault ? scope.kmsARN(account: name.account, DefaultKey.alias) : key.arn
    }

    /// Checks that the caller may use the secret's key, and returns the key and the material that encrypt a new
    /// version.
    package func encryption(under text: String, for secret: SecretARN, _ version: VersionID) throws(APIError) -> (
        key: LoadedKey, material: KeyMaterial
    ) {
        do throws(APIError) {
            let writer = KMSKeyCache.Writer(
                permissions: try services.authorizer.permissions(of: self), keyID: text, owner: secret.account)
            if failover == nil, let key = services.keys.key(allowedTo: writer) { return (key, try key.material()) }
            let name = try keyName(text, in: secret.account)
            guard let key = try services.keys.key(name) else { throw APIError(key: name.notFound(in: services.scope)) }
            let isCacheable = try requireKeyAccessViaSecret(
                [.generateDataKey, .decrypt], key, secret: secret, version: version, alias: name.aliasName)
            if isCacheable { services.keys.cache(key, allowedTo: writer) }
            return (key, try key.material())
        } catch {
            throw wrapKMSError(error, as: .encryptionFailure, "Secrets Manager can't encrypt the secret value:")
        }
    }

    /// Checks that the caller may use a version's key, and returns the material that decrypts it; nil for the default
    /// key.
    package func material(of storedVersion: StoredVersion) throws(APIError) -> KeyMaterial? {
        guard !storedVersion.isWithheld else { throw .valuesWithheld }
        guard let generation = KeyGeneration(reference: storedVersion.keyReference) else {
            try checkDefaultKeyAccess(
                keyID: storedVersion.hasOwnKey ? nil : storedVersion.kmsKeyID, of: storedVersion.arn.account)
            return nil
        }
        do throws(APIError) {
            let name = KeyName.key(generation.key)
            guard let key = try services.keys.key(name) else { throw APIError(key: name.notFound(in: services.scope)) }
            let primaryKeys = try services.primaryKeys(
                matching: key, in: storedVersion.standbyPrimaryRegion, named: storedVersion.kmsKeyID)
            try requireKeyAccessViaSecret(
                [.decrypt], key, secret: storedVersion.arn, version: storedVersion.versionID, primaryKeys: primaryKeys)
            guard primaryKeys?.areUnusable != true else { throw .valuesWithheld }
            return try key.material(generation)
        } catch {
            throw decryptionError(error)
        }
    }

    /// Only an account's own callers may use its default key (behaviour 2.2). Releases without KMS allowed
    /// cross-account access to a secret with any other key ID, and such a legacy secret stays accessible.
    package func checkDefaultKeyAccess(keyID name: String?, of owner: AccountID) throws(APIError) {
        guard owner == account || !DefaultKey.isIdentified(by: name) else { throw .defaultKeyOfOtherAccount }
    }

    /// Requires that the caller may perform `actions` on the key through Secrets Manager. A denial gives the caller no
    /// reason; the call's audit record has it.
    ///
    /// - Returns: Whether the permission may be cached, which requires ``KeyCheck/Verdict/isCacheable`` for every
    ///   action.
    @discardableResult
    package func requireKeyAccessViaSecret(
        _ actions: [Action], _ key: LoadedKey, secret: SecretARN, version: VersionID, alias: String? = nil,
        primaryKeys: PrimaryKeys? = nil
    ) throws(APIError) -> Bool {
        var isCacheable = true
        let check = try keyCheck(key, KeyUse(secret: secret, version: version, alias: alias, primaryKeys: primaryKeys))
        for action in actions {
            let verdict = try check.decide(action)
            isCacheable = isCacheable && verdict.isCacheable
            if verdict.isAllowed { continue }
            state.audit?.add {
                $0.add(.detail, "keyRefused=\(action.name) on \(key.arn)")
                $0.add(.detail, "keyRefusedFor=\(secret)")
            }
            throw .keyNotAllowed
        }
        return isCacheable
    }

    package func decryptionError(_ error: APIError) -> APIError {
        wrapKMSError(error, as: .decryptionFailure, "Secrets Manager can't decrypt the secret value:")
    }

    /// Wraps a KMS error in a Secrets Manager error. Other errors are returned unchanged.
    private func wrapKMSError(_ error: APIError, as code: APIError.Code, _ prefix: String) -> APIError {
        guard let kmsErrorName = error.code.name(in: "kms") else { return error }
        return APIError(
            code, "\(prefix) \(error.message ?? "null") \(KMS.messageSuffix(forError: kmsErrorName, in: requestID))")
    }
}

extension APIError {
    package static let keyNotAllowed = APIError(.accessDenied, "Access to KMS is not allowed")
    fileprivate static let valuesWithheld = APIError(
        .decryptionFailure,
        "Secrets Manager can't decrypt the secret value: The KMS key of this standby replica's primary is disabled or "
            + "deleted, or has no usable counterpart here. 'conclave status' in the primary's region shows the cause.")
}

extension AccountView {
    /// Returns a view whose writes are refused if the key has changed by the time they are applied.
    package func relying(on key: LoadedKey?) -> AccountView {
        guard let key, permit?.accountRevisions.contains(key.basis) != true else { return self }
        var view = self
        view.permit = Permit(
            accountRevisions: (permit?.accountRevisions ?? []) + [key.basis],
            resourceFingerprint: permit?.resourceFingerprint)
        return view
    }
}

internal import API
internal import Access
internal import AuditRecords
internal import KMS
internal import Keyring
internal import Policies
internal import State

/// Helpers shared by the Parameter Store operations.
extension Call {
    /// The parameters that the call touches.
    var parameterIDs: [ParameterID] { resource.as(ParameterResource.self)?.ids ?? [] }

    /// Returns the call once queries see every write to these resources that was acknowledged before it. It does not
    /// wait for other changes.
    func whenVisible(_ keys: [ResourceKey]) throws(APIError) -> Reply<Call> {
        var reply = try whenCurrent()
        for key in keys {
            reply = try reply.flatMap { call throws(APIError) in
                try call.withAPIErrors { () throws(StateFailure) in try call.state.read(key) { _ in call } }
            }
        }
        return reply
    }

    /// Proposes a command.
    ///
    /// - Returns: The command's answer, if it has one, or its ``ParameterFailure``. Other failures are thrown.
    func propose(_ command: ParameterCommand, by view: AccountView? = nil) throws(APIError) -> Reply<
        Result<ParameterAnswer?, ParameterFailure>
    > {
        // Add the resources before proposing, because the proposal carries the audit record.
        state.audit?.add { fields in
            for id in command.parameterIDs { fields.addOnce(resource: id.arn(in: services.scope)) }
        }
        return try (view ?? state).propose(.parameters(command)).map { outcome throws(APIError) in
            switch outcome {
            case .failed(.refusal(let failure as ParameterFailure)): return .failure(failure)
            case .failed(let failure): throw APIError(failure)
            case .answer(let answer): return .success(answer as? ParameterAnswer)
            case .done, .node: return .success(nil)
            }
        }
    }

    // MARK: Pages

    /// Builds a page token that hides the cursor, since the cursor may name a parameter that the caller must not see.
    func pageToken(for cursor: String?, _ scope: [String]) -> String? {
        cursor.map { services.pageTokens.token(hiding: $0, pageScope(scope), now: now) }
    }

    func cursor(in token: String?, _ scope: [String]) throws(APIError) -> String? {
        guard let token, !token.isEmpty else { return nil }
        guard let cursor = try? services.pageTokens.hiddenCursor(in: token, pageScope(scope), now: now) else {
            throw .invalidToken(token)
        }
        return cursor
    }

    // MARK: KMS

    /// Resolves a `KeyId`. Returns nil for the account's default key, which needs no permission.
    func parameterKey(named text: String) throws(APIError) -> KeyName? {
        guard text != ParameterSettings.defaultKeyID else { return nil }
        do throws(APIError) {
            let name = try keyName(text)
            let isDefault =
                if case .key(let id) = name { id.isParameterDefault } else {
                    name.aliasName == ParameterDefaultKey.alias
                }
            if name.account == account, isDefault || DefaultKey.isIdentified(by: text) { return nil }
            return name
        } catch {
            throw invalidKey(error)
        }
    }

    /// Returns a KMS key's material after checking that the caller may use the key for this parameter.
    ///
    /// - Parameter generation: Nil selects the newest generation.
    /// - Parameter keyName: The `KeyId` of a standby replica's version.
    func material(
        of name: KeyName, _ generation: KeyGeneration?, for action: Action, parameter arn: String,
        primaryRegion: String? = nil, keyName: String? = nil, _ permissions: CallerPermissions
    ) throws(APIError) -> (key: LoadedKey, material: KeyMaterial) {
        func refusal(_ decision: Decision, on key: String, primaryKey: String? = nil) -> APIError {
            state.audit?.add {
                $0.add(.detail, "keyRefused=\(action.name) on \(key)")
                $0.add(.detail, "keyRefusedFor=\(arn)")
            }
            let message = decision.refusal(of: action, to: principal.arn, on: primaryKey ?? key) ?? ""
            return APIError(
                .accessDenied, "\(message) \(KMS.messageSuffix(forError: "AccessDeniedException", in: requestID))")
        }
        // For a key in another account, errors must reveal neither which keys exist nor which key an alias points to.
        let foreignARN = name.account == account ? nil : name.arn(in: services.scope)
        guard let key = try services.keys.key(name) else {
            if let foreignARN { throw refusal(.implicitlyDenied(lacking: .resource), on: foreignARN) }
            throw invalidKey(APIError(key: name.notFound(in: services.scope)))
        }
        var use = KeyUse(
            through: KeyUse.ViaService("ssm", in: region) { EncryptionContext(parameter: arn) }, alias: name.aliasName)
        use.primaryKeys = try services.primaryKeys(matching: key, in: primaryRegion, named: keyName)
        let check = KeyCheck(self, permissions, key, use)
        let verdict = try check.decide(action)
        guard verdict.isAllowed else {
            if foreignARN == nil, let denial = try check.primaryDenial(of: action) {
                throw refusal(denial.decision, on: key.arn, primaryKey: denial.check.name.text)
            }
            throw refusal(
                foreignARN == nil ? verdict.decision : .implicitlyDenied(lacking: .resource), on: foreignARN ?? key.arn)
        }
        guard use.primaryKeys?.areUnusable != true else { throw .versionWithheld }
        do throws(APIError) { return (key, try key.material(generation)) } catch { throw invalidKey(error) }
    }

    /// Wraps a KMS error in Parameter Store's `InvalidKeyId`. Other errors are returned unchanged.
    private func invalidKey(_ error: APIError) -> APIError {
        guard let kmsErrorCode = error.code.name(in: "kms") else { return error }
        return APIError(
            .ssm("InvalidKeyId"),
            "\(error.message ?? "null") \(KMS.messageSuffix(forError: kmsErrorCode, in: requestID))")
    }
}

extension ParameterSettings {
    static let defaultKeyID = ParameterDefaultKey.alias

    /// The permission that a writer needs on the parameter's KMS key.
    var keyAction: Action { tier == .standard ? .encrypt : .generateDataKey }
}

internal import API
internal import Access
internal import AuditRecords
internal import KMS
internal import Keyring
internal import Policies
internal import Requests
internal import State

/// What the operations share.
extension Call {
    /// The parameters that the call touches.
    var parameters: [ParameterID] { resource.as(ParameterResource.self)?.ids ?? [] }

    /// The call, once queries see all that was acknowledged before it about these resources. It waits for no other change.
    func whenVisible(_ keys: [ResourceKey]) throws(APIError) -> Reply<Call> {
        var reply = try current()
        for key in keys {
            reply = try reply.flatMap { call throws(APIError) in
                try call.awsErrors { () throws(StateFailure) in try call.state.read(key) { _ in call } }
            }
        }
        return reply
    }

    /// Proposes a command.
    ///
    /// - Returns: Its answer, if it has one, or the refusal by the rules of parameters. Other refusals are thrown.
    func propose(_ command: ParameterCommand, by view: AccountView? = nil) throws(APIError) -> Reply<Result<ParameterAnswer?, ParameterFailure>> {
        // Before the proposal, which carries the record.
        state.audit?.add { fields in for id in command.parameters { fields.add(.resource, id.arn(in: services.scope)) } }
        return try (view ?? state).propose(.parameters(command)).recover { error in
            throw error as? StateFailure == .log(.needsUpgrade) ? APIError.parametersNeedUpgrade : error
        }.map { outcome throws(APIError) in
            switch outcome {
            case .failed(.refusal(let failure as ParameterFailure)): return .failure(failure)
            case .failed(let failure): throw APIError(failure)
            case .answer(let answer): return .success(answer as? ParameterAnswer)
            case .done, .node: return .success(nil)
            }
        }
    }

    // MARK: Pages

    /// The cursor is hidden: it may name a parameter that the caller must not see.
    func token(for cursor: String?, _ scope: [String]) -> String? { cursor.map { services.pageTokens.token(hiding: $0, pageScope(scope), now: now) } }

    func cursor(in token: String?, _ scope: [String]) throws(APIError) -> String? {
        guard let token, !token.isEmpty else { return nil }
        guard let cursor = try? services.pageTokens.hiddenCursor(in: token, pageScope(scope), now: now) else { throw .invalidToken(token) }
        return cursor
    }

    // MARK: KMS

    /// The key that a `KeyId` names; nil for the account's default key, which needs no right.
    func parameterKey(named text: String) throws(APIError) -> KeyName? {
        guard text != ParameterSettings.defaultKeyID else { return nil }
        do throws(APIError) {
            let name = try keyName(text)
            let isDefault = if case .key(let id) = name { id.isParameterDefault } else { name.aliasName == ParameterDefaultKey.alias }
            if name.account == account, isDefault || DefaultKey.isMeant(by: text) { return nil }
            return name
        } catch {
            throw invalidKey(error)
        }
    }

    /// The material of a KMS key, for a caller who may use the key for that parameter.
    ///
    /// - Parameter generation: Nil for the newest.
    func material(
        of name: KeyName, _ generation: KeyGeneration?, for action: Action, parameter arn: String, _ rights: CallerRights
    ) throws(APIError) -> (key: LoadedKey, material: KeyMaterial) {
        func refusal(_ decision: Decision, on key: String) -> APIError {
            state.audit?.add { $0.add(.detail, "keyRefused=\(action.name) on \(key)") }
            let sentence = decision.refusal(of: action, to: principal.arn, on: key) ?? ""
            return APIError(.accessDenied, "\(sentence) \(KMS.origin(ofError: "AccessDeniedException", in: requestID))")
        }
        // Of another account, the words tell neither which keys it has, nor which key an alias names.
        let stranger = name.account == account ? nil : name.arn(in: services.scope)
        guard let key = try services.keys.key(name) else {
            if let stranger { throw refusal(.implicitlyDenied(lacking: .resource), on: stranger) }
            throw invalidKey(APIError(key: name.notFound(in: services.scope)))
        }
        let use = KeyUse(through: KeyUse.Via("ssm", in: region) { EncryptionContext(parameter: arn) }, alias: name.aliasName)
        let verdict = try KeyCheck(self, rights, key, use).decide(action)
        guard verdict.isAllowed else {
            throw refusal(stranger == nil ? verdict.decision : .implicitlyDenied(lacking: .resource), on: stranger ?? key.arn)
        }
        do throws(APIError) { return (key, try key.material(generation)) } catch { throw invalidKey(error) }
    }

    /// An error of KMS inside one of Parameter Store. Others stay as they are.
    private func invalidKey(_ error: APIError) -> APIError {
        guard let inner = error.code.name(in: "kms") else { return error }
        return APIError(.ssm("InvalidKeyId"), "\(error.message ?? "null") \(KMS.origin(ofError: inner, in: requestID))")
    }
}

extension ParameterSettings {
    static let defaultKeyID = ParameterDefaultKey.alias

    /// What a writer needs on the parameter's KMS key.
    var keyAction: Action { tier == .standard ? .encrypt : .generateDataKey }
}

internal import API
internal import AWSClient
internal import Access
internal import KMS
internal import Keyring
internal import Logging
internal import Policies
internal import Secrets
internal import State

/// UpdateSecret (behaviour 3.8).
enum UpdateSecretOperation: SecretOperation {
    static let name = "UpdateSecret"

    struct Input: SecretInput {
        let secretID: String
        let token: String?
        let description: String?
        let kmsKeyID: String?
        var value: SecretValueInput
        let type: String?
        let login: LoginRule?

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            token = members.optional("ClientRequestToken", Shapes.clientRequestToken)
            description = members.optional("Description", Shapes.description)
            kmsKeyID = members.optional("KmsKeyId", Shapes.kmsKeyID)
            value = SecretValueInput(reading: &members)
            type = members.optional("Type", Shapes.type)
            login = LoginRule(reading: &members)
        }

        fileprivate func command(_ secret: SecretReference, _ version: NewVersion?) -> Command {
            .updateSecret(
                .init(secret: secret, description: description, kmsKeyID: kmsKeyID, type: type, version: version))
        }
    }

    static func condition(_ key: ConditionKey, of input: Input) -> ContextValue? {
        switch key {
        case .known(.secretDescription): input.description.map { .text($0) }
        case .known(.kmsKeyID): input.kmsKeyID.map { .text($0) }
        case .known(.secretType): input.type.map { .text($0) }
        default: nil
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<
        CreateSecretOperation.Output
    > {
        guard let rule = input.login, let value = try input.value.value() else {
            return try update(input, on: secret, call)
        }
        return try call.guarding(.new(value.bytes, id: input.token), by: rule, for: secret).flatMap {
            call, replacement throws(APIError) in
            var input = input
            if let replacement { input.value.replace(with: replacement) }
            return try update(input, on: secret, call)
        }
    }

    private static func update(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<
        CreateSecretOperation.Output
    > {
        let token = try requireToken(input.token)
        let value = try input.value.value()
        if let type = input.type { try call.authorizeTypeChange(to: type) { condition($0, of: input) } }
        let outcome: Reply<Outcome>
        if let name = input.kmsKeyID {
            try KMSKeyID.check(name)
            outcome = try call.whenCurrent().flatMap { call throws(APIError) in
                try call.requireLive(secret).flatMap { record throws(APIError) in
                    try changeKey(of: record, to: name, input, token, call)
                }
            }
        } else if let value {
            outcome = try call.writer(of: secret, version: token).flatMap { writer throws(APIError) in
                try writer.write(value, call) { input.command($0, $1) }
            }
        } else {
            outcome = try call.change(secret) { input.command($0, nil) }
        }
        return try outcome.map { outcome throws(APIError) in try CreateSecretOperation.Output(outcome) }
    }

    private static func changeKey(
        of record: SecretRecord, to kmsKeyID: String, _ input: Input, _ token: VersionID, _ call: Call
    ) throws(APIError) -> Reply<Outcome> {
        let arn = call.arn(of: record)
        // Changing the key changes who can read the values, so it gets the same checks as writing a value.
        try call.checkDefaultKeyAccess(keyID: record.kmsKeyID, of: record.account)
        try call.checkDefaultKeyAccess(keyID: kmsKeyID, of: record.account)
        let key = try call.validatedKey(
            named: kmsKeyID, for: arn, legacyKeyID: record.hasOwnKey ? nil : record.kmsKeyID)
        let material = try key?.material()
        let version = try input.value.value().map {
            call.store.secrets.valueCipher.newVersion(
                token, $0, of: arn, at: call.now, under: material, by: call.principal.arn)
        }
        let alias = try? call.keyName(kmsKeyID).aliasName
        var rewrappedKeys: [ChangeSecretKey.RewrappedKey] = []
        for existingVersion in record.versions
        where existingVersion.labels.contains(where: { StagingLabel.builtIn.contains($0) }) {
            if let rewrappedKey = try rewrap(existingVersion.id, of: record, to: key, alias: alias, call) {
                rewrappedKeys.append(rewrappedKey)
            }
        }
        let change = ChangeSecretKey(
            .init(
                secret: record.reference, description: input.description, kmsKeyID: kmsKeyID, type: input.type,
                version: version), rewrappedKeys: rewrappedKeys,
            expectedChangedAt: record.changedAt)
        let staysUnderDefault = key == nil && !record.hasOwnKey && rewrappedKeys.isEmpty
        return call.state.relying(on: key).propose(
            staysUnderDefault ? .updateSecret(change.update) : .changeSecretKey(change), in: record.account)
    }

    /// - Returns: Nil if the version stays under its current key. As in AWS, that happens if the caller cannot decrypt
    ///   it, or may not encrypt under the new key.
    private static func rewrap(
        _ id: VersionID, of record: SecretRecord, to key: LoadedKey?, alias: String?, _ call: Call
    ) throws(APIError) -> ChangeSecretKey.RewrappedKey? {
        let address = SecretAddress(key: record.key, suffix: record.suffix)
        guard
            case .success(let storedValue) = try call.store.runQuery({
                try $0.secrets.value(at: address, VersionSelector(id: id))
            })
        else { throw .accessChanged }
        do throws(APIError) {
            if let key {
                try call.requireKeyAccessViaSecret(
                    [.encrypt], key, secret: storedValue.version.arn, version: id, alias: alias)
            }
            let oldMaterial = try call.material(of: storedValue.version)
            let newMaterial = try key?.material()
            guard oldMaterial != nil || newMaterial != nil else { return nil }
            return ChangeSecretKey.RewrappedKey(
                id,
                to: try call.store.runQuery {
                    try $0.secrets.valueCipher.rewrapped(storedValue, from: oldMaterial, to: newMaterial)
                })
        } catch {
            guard error.code.jsonForm.status < 500 else { throw error }
            // AWS's response has no member for this, so only the operator can be told.
            call.services.state.logger.warning(
                "a version was not re-encrypted under its secret's new KMS key",
                metadata: [
                    "secret": "\(storedValue.version.arn)", "version": "\(id.rawValue)",
                    "error": "\(error.message ?? "")",
                ])
            return nil
        }
    }
}

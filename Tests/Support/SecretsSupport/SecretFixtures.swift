import Keyring

@testable import Crypto
@testable import Secrets
@testable import State
@testable import StateSupport

/// Shorthand for commands and queries on secrets.
extension StoreFixture {
    func create(_ name: String, token: String? = nil, value: String = "v") throws -> Outcome {
        try apply(.createSecret(CreateSecret(secret: .of(name), version: token.map { .of($0, value, in: name) })))
    }

    func put(_ name: String, _ token: String, value: String = "v", stages: [String]? = nil) throws -> Outcome {
        try apply(
            .putSecretValue(
                PutSecretValue(
                    secret: .of(name), version: .of(token, value, in: name),
                    stages: stages.map { $0.map { StagingLabel($0) } })))
    }

    func move(_ name: String, _ label: String, from source: String? = nil, to target: String? = nil) throws -> Outcome {
        try apply(
            .updateSecretVersionStage(
                UpdateSecretVersionStage(
                    secret: .of(name), stage: StagingLabel(label), moveTo: target.map { VersionID($0) },
                    removeFrom: source.map { VersionID($0) })))
    }

    /// With all versions.
    func record(_ name: String) throws -> SecretRecord? {
        try store.secrets.record(at: .of(name), withDeprecated: true)
    }

    /// Labels by version, of the versions that have any.
    func labels(_ name: String) throws -> [String: [String]] {
        let labelled = try record(name)?.versions.filter(\.isLabelled) ?? []
        return Dictionary(uniqueKeysWithValues: labelled.map { ($0.id.rawValue, $0.labels.map(\.rawValue)) })
    }
}

extension SecretReference {
    /// A name with the suffix that all secrets of the tests have.
    static func of(_ name: String, suffix: String = "AbC123") -> SecretReference {
        guard let name = SecretName(name), let suffix = ARNSuffix(suffix) else {
            preconditionFailure("the test names a valid secret")
        }
        return SecretReference(name: name, suffix: suffix)
    }

    var arn: SecretARN { StoreFixture.scope.arn(account: StoreFixture.account, self) }
}

extension SecretAddress {
    static func of(_ name: String, account: AccountID = StoreFixture.account) -> SecretAddress {
        SecretAddress(key: SecretKey(account: account, name: SecretReference.of(name).name))
    }
}

extension NewVersion {
    /// A version whose "ciphertext" is not one; the fingerprint is that of name, token, kind and value, as with the keyring.
    static func of(_ token: String, _ value: String, in name: String, kind: ValueKind = .string) -> NewVersion {
        let content = [UInt8]("\(name)|\(token)|\(kind.rawValue)|\(value)".utf8)
        return NewVersion(
            id: VersionID(token), kind: kind,
            value: EncryptedValue(
                keyReference: "aws/secretsmanager/1", wrappedDataKey: [1, 2, 3], ciphertext: [UInt8](value.utf8)[...]),
            fingerprint: SHA256.hash(content.span.bytes))
    }
}

/// The module's `Tag`, under a name that the `Tag` of Swift Testing does not hide.
typealias SecretTag = Tag

// MARK: Encodings as arrays

extension SecretRecord {
    func encode() -> [UInt8] {
        var writer: [UInt8] = []
        encode(to: &writer)
        return writer
    }

    /// Of the layout before release 0.3.
    var deprecated: [DeprecatedVersion] {
        get { if case .inRecord(let versions) = others { versions } else { [] } }
        set { others = .inRecord(newValue) }
    }
}

extension ValueRow {
    static func encode(_ version: NewVersion, at time: Timestamp) -> [UInt8] {
        var writer: [UInt8] = []
        encode(version, at: time, to: &writer)
        return writer
    }
}

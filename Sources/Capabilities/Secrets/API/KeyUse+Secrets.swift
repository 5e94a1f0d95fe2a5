package import KMS
internal import State

extension KeyUse {
    /// Describes Secrets Manager's use of a key for one version of a secret, on the caller's behalf.
    ///
    /// - Parameter alias: The alias by which the key was named, if any.
    package init(secret: SecretARN, version: VersionID, alias: String? = nil, primaryKeys: PrimaryKeys? = nil) {
        let secretsManager = ViaService("secretsmanager", in: secret.region) {
            EncryptionContext([
                Tag(key: TagKey("SecretARN"), value: secret.description),
                Tag(key: TagKey("SecretVersionId"), value: version.rawValue),
            ])
        }
        self.init(through: secretsManager, alias: alias)
        self.primaryKeys = primaryKeys
    }
}

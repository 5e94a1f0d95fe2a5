internal import State

/// The KMS key that every account has in every region.
package enum DefaultKey {
    package static let alias = "alias/aws/secretsmanager"

    /// Whether `id` is empty or is the default key's alias or alias ARN.
    ///
    /// - Parameter id: A `KmsKeyId`, if there is one.
    package static func isNamed(by id: String?) -> Bool {
        (id ?? "").isEmpty || id == alias || id?.hasSuffix(":" + alias) == true
    }
}

/// The default key as the KMS API presents it. It has no stored row, and its material comes from the keyring.
extension DefaultKey {
    /// The key's UUID, which is the same in every account.
    static let uuidValue: UInt128 = 0xDEFA_0175_5EC2_4E75_8C0C_1A7E_0000_0001
    private static let uuid = id(in: .nobody).uuid

    static func id(in account: AccountID) -> KeyID { KeyID(account: account, uuidValue: uuidValue) }

    /// Like ``isNamed(by:)``, but also accepts the key's UUID or ARN, which are not recognized below
    /// ``FeatureLevel/v0_6``.
    package static func isIdentified(by id: String?) -> Bool {
        isNamed(by: id) || id == uuid || id?.hasSuffix(":key/" + uuid) == true
    }

    static func record(_ id: KeyID, createdAt: Timestamp, in scope: ARNScope) -> KeyRecord {
        let policy = """
            {"Version":"2012-10-17","Id":"auto-secretsmanager-2","Statement":[{"Sid":"Allow direct access to key metadata to the account",\
            "Effect":"Allow","Principal":{"AWS":"arn:\(scope.partition):iam::\(id.account):root"},\
            "Action":["kms:Describe*","kms:Get*","kms:List*"],"Resource":"*"}]}
            """
        var key = KeyRecord(id: id, createdAt: createdAt, policy: policy)
        key.description = "Default key that protects my Secrets Manager data when no other key is defined"
        return key
    }
}

/// The key that `alias/aws/ssm` points to. Like ``DefaultKey``, it has no stored row. Only queries see it: for `apply`
/// it does not exist.
package enum ParameterDefaultKey {
    package static let alias = "alias/aws/ssm"
    static let uuidValue = DefaultKey.uuidValue + 1

    static func id(in account: AccountID) -> KeyID { KeyID(account: account, uuidValue: uuidValue) }

    /// - Parameter template: The record of the account's ``DefaultKey``.
    static func record(basedOn template: KeyRecord) -> KeyRecord {
        let policy = template.policy.replacing("auto-secretsmanager-2", with: "auto-ssm-1")
        var key = KeyRecord(id: id(in: template.id.account), createdAt: template.createdAt, policy: policy)
        key.description = "Default key that protects my SSM parameters when no other key is defined"
        return key
    }
}

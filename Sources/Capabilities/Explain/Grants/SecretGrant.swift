internal import Crypto
internal import JSON

/// The policy that allows reading, or reading and writing, some secrets of one account.
///
/// Each grant is a separate policy that is named after its content, so grants accumulate without a read-modify-write of
/// a shared document.
struct SecretGrant {
    enum Access: String { case read, write }

    private struct Statement {
        let actions: [String]
        let resource: String
        var conditions: KeyValuePairs<String, [String: String]> = [:]
    }

    let access: Access
    let pattern: SecretPattern
    let partition: String
    let account: String

    /// The digest distinguishes patterns that differ only in case, or in characters that a policy name cannot contain.
    var policyName: String {
        let slug = pattern.text.split { !$0.isLetter && !$0.isNumber }.joined(separator: "-").prefix(64)
        return [
            "conclave", access.rawValue, String(slug),
            String(SHA256.hash(pattern.text.utf8.span.bytes).hex.prefix(16)),
        ]
        .filter { !$0.isEmpty }.joined(separator: "-")
    }

    /// The ARN pattern of the secrets. It matches every region, since the account's identities apply in all of them.
    var secretsARN: String { "arn:\(partition):secretsmanager:*:\(account):\(pattern.resource)" }

    var document: String {
        JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.array("Statement", statements) { json, statement in
                json.object { json in
                    json.member("Effect", "Allow")
                    json.array("Action", statement.actions) { $0.string($1) }
                    json.member("Resource", statement.resource)
                    guard !statement.conditions.isEmpty else { return }
                    json.object("Condition") { json in
                        for (comparison, values) in statement.conditions {
                            json.name(comparison)
                            json.object { json in
                                for (key, value) in values.sorted(by: <) {
                                    json.name(key)
                                    json.string(value)
                                }
                            }
                        }
                    }
                }
            }
        }
    }

    /// Write access excludes all actions that change who may read: those for policies, tags, replicas and rotation.
    private var statements: [Statement] {
        func allow(_ actions: [String], if conditions: KeyValuePairs<String, [String: String]> = [:]) -> Statement {
            Statement(actions: actions.map { "secretsmanager:" + $0 }, resource: secretsARN, conditions: conditions)
        }
        let readActions = ["GetSecretValue", "DescribeSecret", "ListSecretVersionIds"]
        let kmsStatement = Statement(
            actions: ["kms:Decrypt"] + (access == .write ? ["kms:GenerateDataKey"] : []),
            resource: "arn:\(partition):kms:*:\(account):key/*",
            conditions: [
                "StringLike": [
                    "kms:ViaService": "secretsmanager.*.amazonaws.com", "kms:EncryptionContext:SecretARN": secretsARN,
                ]
            ])
        guard access == .write else { return [allow(readActions), kmsStatement] }
        return [
            allow(readActions + ["PutSecretValue", "UpdateSecretVersionStage", "RestoreSecret"]),
            // A new secret has no suffix yet, so `app/db-??????` alone would also match the name `app/db-backup`.
            allow(["CreateSecret"], if: ["StringLike": ["secretsmanager:Name": pattern.text]]),
            // Forbid switching the KMS key, which would bypass the key's policy, and forced deletion, since recreating
            // the secret would drop its own policy.
            allow(
                ["UpdateSecret", "DeleteSecret"],
                if: [
                    "Null": ["secretsmanager:KmsKeyId": "true"],
                    "BoolIfExists": ["secretsmanager:ForceDeleteWithoutRecovery": "false"],
                ]),
            kmsStatement,
        ]
    }
}

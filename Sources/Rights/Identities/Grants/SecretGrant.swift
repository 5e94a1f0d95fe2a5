internal import Crypto
internal import Encodings
internal import JSON

/// The policy that allows reading, or reading and writing, some secrets or parameters of one account; or auditing it;
/// or everything.
///
/// For a role, user or group, each grant is a separate policy that is named after its content, so grants accumulate
/// without a read-modify-write of a shared document. An ``AccessGrant`` to people is compiled from the same statements.
package struct SecretGrant {
    /// From `read` on, each right includes those before it. `audit` gives no value, and only `admin` includes it. The
    /// raw values are stored, `audit` from feature level 11 on.
    package enum Access: String, CaseIterable, Codable, Comparable, Sendable {
        case audit, read, write, admin

        /// False for a right on the whole account, whose stored pattern is `*`.
        package var takesPattern: Bool { self == .read || self == .write }

        package static func < (left: Self, right: Self) -> Bool { left.rank < right.rank }

        private var rank: Int {
            switch self {
            case .audit: 0
            case .read: 1
            case .write: 2
            case .admin: 3
            }
        }
    }

    /// Condition values by key, for each operator.
    typealias Conditions = [(comparison: String, values: [String: String])]

    private struct Statement {
        let actions: [String]
        let resource: String
        var conditions: Conditions = []
        var id: String?
    }

    package let access: Access
    package let pattern: SecretPattern
    package let partition: String
    package let account: String
    /// Added to every statement. Their operators must differ from those that the statements use.
    var conditions: Conditions = []

    package init(access: Access, pattern: SecretPattern, partition: String, account: String) {
        self.access = access
        self.pattern = pattern
        self.partition = partition
        self.account = account
    }

    /// Fails unless the policy has exactly the name and the text of a grant to read or write.
    package init?(policyName: String, document: String) {
        guard let access = [Access.read, .write].first(where: { policyName.hasPrefix("conclave-\($0)-") }),
            let text = (try? JSONReader.read(document.utf8.span.bytes))?.list("Statement").first?["Resource"]?.text,
            let arn = ARN(text), let pattern = SecretPattern(arn: text)
        else { return nil }
        self.init(access: access, pattern: pattern, partition: arn.partition, account: arn.account)
        guard self.policyName == policyName, matches(document: document) else { return nil }
    }

    /// The digest distinguishes patterns that differ only in case, or in characters that a policy name cannot contain.
    package var policyName: String {
        // The trail would no longer recognize a token once its dots are hyphens.
        let words = pattern.text.redactingTokens.split { !$0.isLetter && !$0.isNumber }
        let slug = words.joined(separator: "-").prefix(64)
        return [
            "conclave", access.rawValue, String(slug),
            String(SHA256.hash(pattern.text.utf8.span.bytes).hex.prefix(16)),
        ]
        .filter { !$0.isEmpty }.joined(separator: "-")
    }

    private var service: String { pattern.isForParameters ? "ssm" : "secretsmanager" }

    /// The ARN pattern of the secrets or parameters. It matches every region, since the account's identities apply in
    /// all of them.
    package var resourceARN: String { "arn:\(partition):\(service):*:\(account):\(pattern.resource)" }

    /// The policy that `--dry-run` prints. Users may have stored it, so it must keep its text to remain a grant.
    package var document: String { document(of: statements) }

    /// The policy that is evaluated: ``document``, and for secrets the right to read in batches.
    var effectiveDocument: String { document(of: effectiveStatements) }

    /// The policy that is stored for a role, user or group. It omits the condition on `conclave:RemovesProtection`,
    /// because a stored grant is recognized by its exact text, which also counts towards quotas.
    package var storedDocument: String { document(of: statements(guardedBy: [:])) }

    /// Whether a policy is exactly this grant, as stored or as printed.
    package func matches(document text: String?) -> Bool { text == storedDocument || text == document }

    private func document(of statements: [Statement]) -> String {
        JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.array("Statement", statements) { json, statement in
                json.object { json in
                    json.member("Sid", ifPresent: statement.id)
                    json.member("Effect", "Allow")
                    json.array("Action", statement.actions) { $0.string($1) }
                    json.member("Resource", statement.resource)
                    guard !statement.conditions.isEmpty || !conditions.isEmpty else { return }
                    json.object("Condition") { json in
                        for (comparison, values) in statement.conditions + conditions {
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

    /// Whether a grant to read `pattern` lists the action.
    static func isReadAction(_ action: String, on pattern: String) -> Bool {
        guard let pattern = try? SecretPattern(pattern) else { return false }
        let grant = Self(access: .read, pattern: pattern, partition: "", account: "")
        return grant.effectiveStatements.contains { $0.actions.contains(action) }
    }

    /// BatchGetSecretValue has no resource, and authorizes each secret as GetSecretValue. Its statement comes last, so
    /// that the others have the same numbers as in the stored policy.
    private var effectiveStatements: [Statement] {
        guard access.takesPattern, !pattern.isForParameters else { return statements }
        return statements + [
            Statement(actions: ["secretsmanager:BatchGetSecretValue"], resource: "*", id: "ImpliedByGrant")
        ]
    }

    private var statements: [Statement] {
        statements(guardedBy: access == .write ? ["conclave:RemovesProtection": "false"] : [:])
    }

    /// - Parameter flags: The values that these condition keys must have in a write, if it has them.
    private func statements(guardedBy flags: [String: String]) -> [Statement] {
        guard access != .admin else { return [Statement(actions: ["*"], resource: "*")] }
        guard access != .audit else { return [Statement(actions: AWSPolicies.auditorActions, resource: "*")] }
        guard pattern.isForParameters else { return secretStatements(guardedBy: flags) }
        return parameterStatements(if: flags.isEmpty ? [] : [("BoolIfExists", flags)])
    }

    private func allow(_ actions: [String], if conditions: Conditions = []) -> Statement {
        Statement(actions: actions.map { "\(service):\($0)" }, resource: resourceARN, conditions: conditions)
    }

    private func allowKeys(forWriting writeActions: [String], contextKey: String) -> Statement {
        let values = [
            "kms:ViaService": "\(service).*.amazonaws.com", "kms:EncryptionContext:\(contextKey)": resourceARN,
        ]
        return Statement(
            actions: ["kms:Decrypt"] + (access == .write ? writeActions : []),
            resource: "arn:\(partition):kms:*:\(account):key/*", conditions: [("StringLike", values)])
    }

    /// Write access excludes all actions that change who may read: those for policies, tags, replicas and rotation.
    private func secretStatements(guardedBy flags: [String: String]) -> [Statement] {
        let readActions = ["GetSecretValue", "DescribeSecret", "ListSecretVersionIds"]
        let kmsStatement = allowKeys(forWriting: ["kms:GenerateDataKey"], contextKey: "SecretARN")
        guard access == .write else { return [allow(readActions), kmsStatement] }
        return [
            allow(readActions + ["PutSecretValue", "UpdateSecretVersionStage", "RestoreSecret"]),
            // A new secret has no suffix yet, so `app/db-??????` alone would also match the name `app/db-backup`.
            allow(["CreateSecret"], if: [("StringLike", ["secretsmanager:Name": pattern.text])]),
            // Forbid switching the KMS key, which would bypass the key's policy, and forced deletion, since recreating
            // the secret would drop its own policy.
            allow(
                ["UpdateSecret", "DeleteSecret"],
                if: [
                    ("Null", ["secretsmanager:KmsKeyId": "true"]),
                    ("BoolIfExists", flags.merging(["secretsmanager:ForceDeleteWithoutRecovery": "false"]) { $1 }),
                ]),
            kmsStatement,
        ]
    }

    /// Write access excludes tagging, since tags may decide who reads.
    private func parameterStatements(if conditions: Conditions) -> [Statement] {
        var actions = ["GetParameter", "GetParameters", "GetParameterHistory", "ListTagsForResource"]
        // The right to a path returns everything below it, which only a pattern that ends in `*` covers.
        if pattern.text.hasSuffix("*") { actions.append("GetParametersByPath") }
        if access == .write {
            actions += [
                "PutParameter", "DeleteParameter", "DeleteParameters", "LabelParameterVersion",
                "UnlabelParameterVersion",
            ]
        }
        var statements = [allow(actions, if: conditions)]
        if pattern.coversFolderWithoutSlash {
            statements.append(
                Statement(actions: ["ssm:GetParametersByPath"], resource: String(resourceARN.dropLast(2))))
        }
        return statements + [
            allowKeys(forWriting: ["kms:Encrypt", "kms:GenerateDataKey"], contextKey: "PARAMETER_ARN")
        ]
    }
}

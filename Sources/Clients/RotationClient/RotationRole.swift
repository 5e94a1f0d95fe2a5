package import AWSClient
internal import Encodings
internal import HTTPClient
internal import JSON

/// The role that the commands create for a function. Its IAM path distinguishes it from roles created by others.
package struct RotationRole {
    private struct Grant {
        var service = "secretsmanager"
        let actions: [String]
        let resources: [String]
        var condition: Condition?
    }

    private enum Condition {
        /// KMS is called through Secrets Manager in this region.
        case viaLocalService
        /// KMS is called through Secrets Manager in any region, for a secret that matches one of the ARNs.
        case viaServiceFor([String])
        /// The secret's rotation function has this ARN, with or without a qualifier.
        case rotatedBy(String)
    }

    package static let path = "/conclave-functions/"
    package static let policyName = "rotation"
    package static let trustPolicy = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"Service":"lambda.amazonaws.com"}}]}
        """

    private let function: String
    private let client: APIClient

    package init(function: String, client: APIClient) {
        self.function = function
        self.client = client
    }

    /// Includes the region, because regions may share their roles and have functions with the same name.
    private var name: String { "\(function)@\(client.settings.region)" }

    package func matches(arn: String) -> Bool { arn.hasSuffix(":role" + Self.path + name) }

    /// Creates or updates the role and its policy.
    ///
    /// - Returns: The role's ARN.
    func create(rotating: [String], reading: [String]) async throws -> String {
        // An existing role is left over from an interrupted command, and is reused.
        try await client.iam(
            "CreateRole", ["RoleName": name, "Path": Self.path, "AssumeRolePolicyDocument": Self.trustPolicy],
            ignoring: "EntityAlreadyExists")
        guard let arn = try await arn() else {
            throw ClientFailure("another role is called '\(name)': choose another name, or give --role")
        }
        try await client.iam("UpdateAssumeRolePolicy", ["RoleName": name, "PolicyDocument": Self.trustPolicy])
        let prefix = "arn:\(arn.partition):secretsmanager:\(client.settings.region):\(arn.account):secret:"
        var replicaPatterns: [String: String] = [:]
        for name in Set(rotating + reading) { replicaPatterns[name] = try await replicaPattern(of: name) }
        func resources(_ names: [String]) -> [String] {
            names.map { $0.hasPrefix("arn:") ? $0 : prefix + $0 + "-??????" } + names.compactMap { replicaPatterns[$0] }
        }
        let reads = ["DescribeSecret", "GetSecretValue"]
        let writes = ["ListSecretVersionIds", "PutSecretValue", "UpdateSecretVersionStage"]
        // KMS keys are allowed only through Secrets Manager, and so only for the secrets that the role may use.
        let keyActions = ["Decrypt", "GenerateDataKey"]
        var grants = [
            Grant(actions: reads, resources: resources(rotating + reading)),
            Grant(actions: writes, resources: resources(rotating)),
            Grant(actions: ["GetRandomPassword"], resources: ["*"]),
            Grant(
                service: "kms", actions: keyActions, resources: ["*"],
                condition: .viaLocalService),
        ]
        // A name or pattern may match another region's own secrets, so there it covers only what a function of this
        // name rotates. That includes an unrelated function: its ARN cannot be told from that of an activated copy.
        let namePatterns = resources(rotating.filter { replicaPatterns[$0] == nil }).map(inAnyRegion)
        if !namePatterns.isEmpty {
            let functionARN = "arn:\(arn.partition):lambda:*:\(arn.account):function:\(function)"
            grants.append(
                Grant(
                    actions: reads + writes, resources: namePatterns,
                    condition: .rotatedBy(functionARN)))
        }
        let patterns = (rotating + reading).compactMap { replicaPatterns[$0] } + namePatterns
        grants.append(Grant(service: "kms", actions: keyActions, resources: ["*"], condition: .viaServiceFor(patterns)))
        try await client.iam(
            "PutRolePolicy", ["RoleName": name, "PolicyName": Self.policyName, "PolicyDocument": policy(grants)])
        return arn.description
    }

    package func remove() async throws {
        guard try await arn() != nil else { return }
        try await client.iam(
            "DeleteRolePolicy", ["RoleName": name, "PolicyName": Self.policyName], ignoring: "NoSuchEntity")
        try await client.iam("DeleteRole", ["RoleName": name])
    }

    /// Returns the secret's ARN with `*` for its region. Only its replicas share the random suffix, so the function's
    /// copy works after a promotion, and cannot reach another region's secret of the same name.
    ///
    /// - Returns: Nil for a pattern, and for a secret that does not exist or that the caller may not describe.
    private func replicaPattern(of secret: String) async throws -> String? {
        guard !secret.contains("*"), !secret.contains("?") else { return nil }
        let answer = try await client.call("DescribeSecret") { $0.member("SecretId", secret) }
        if answer.status >= 500 { try answer.successBody() }
        // After a failover, `secret` may be the former primary's ARN, and the answer has this region's.
        guard let arn = answer.json?["ARN"]?.text,
            secret == answer.json?["Name"]?.text || arn == ARN(secret)?.inRegion(client.settings.region)
        else { return nil }
        return inAnyRegion(arn)
    }

    private func inAnyRegion(_ arn: String) -> String {
        arn.replacing(":secretsmanager:\(client.settings.region):", with: ":secretsmanager:*:")
    }

    /// Returns the role's ARN, or nil unless the role exists and was created by this command.
    private func arn() async throws -> ARN? {
        let roleARN = try await client.iam("GetRole", ["RoleName": name], ignoring: "NoSuchEntity").text("Arn")
        return roleARN.flatMap { matches(arn: $0) ? ARN($0) : nil }
    }

    private func policy(_ grants: [Grant]) -> String {
        JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.array("Statement", grants) { json, grant in
                json.object { json in
                    json.member("Effect", "Allow")
                    json.array("Action", grant.actions) { $0.string(grant.service + ":" + $1) }
                    json.array("Resource", grant.resources) { $0.string($1) }
                    guard let condition = grant.condition else { return }
                    json.object("Condition") { write(condition, to: &$0) }
                }
            }
        }
    }

    private func write(_ condition: Condition, to json: inout JSONWriter) {
        switch condition {
        case .viaLocalService:
            json.object("StringEquals") {
                $0.member("kms:ViaService", "secretsmanager.\(client.settings.region).amazonaws.com")
            }
        case .viaServiceFor(let arns):
            json.object("StringLike") { json in
                json.member("kms:ViaService", "secretsmanager.*.amazonaws.com")
                json.array("kms:EncryptionContext:SecretARN", arns) { $0.string($1) }
            }
        case .rotatedBy(let arn):
            json.object("StringLike") { json in
                json.array("secretsmanager:resource/AllowRotationLambdaArn", [arn, arn + ":*"]) { $0.string($1) }
            }
        }
    }
}

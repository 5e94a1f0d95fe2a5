internal import AWSClient
internal import HTTPClient
internal import JSON

/// The role that `conclave function create` creates for a function. Its IAM path distinguishes it from roles created by
/// others.
struct RotationRole {
    private static let path = "/conclave-functions/"
    private static let policyName = "rotation"
    private static let trustPolicy = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"Service":"lambda.amazonaws.com"}}]}
        """

    let function: String
    let client: APIClient

    /// Includes the region, because regions may share their roles and have functions with the same name.
    private var name: String { "\(function)@\(client.settings.region)" }

    func matches(arn: String) -> Bool { arn.hasSuffix(":role" + Self.path + name) }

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
        let fields = arn.split(separator: ":")
        // Names every region, so that the function's copy in a standby region works after a promotion.
        let service = "arn:\(fields[1]):secretsmanager:"
        func resources(_ names: [String]) -> [String] {
            names.map {
                $0.hasPrefix("arn:")
                    ? $0.replacing("\(service)\(client.settings.region):", with: "\(service)*:")
                    : "\(service)*:\(fields[3]):secret:\($0)-??????"
            }
        }
        let policy = policy([
            ("secretsmanager", ["DescribeSecret", "GetSecretValue"], resources(rotating + reading)),
            (
                "secretsmanager", ["ListSecretVersionIds", "PutSecretValue", "UpdateSecretVersionStage"],
                resources(rotating)
            ),
            ("secretsmanager", ["GetRandomPassword"], ["*"]),
            ("kms", ["Decrypt", "GenerateDataKey"], ["*"]),
        ])
        try await client.iam(
            "PutRolePolicy", ["RoleName": name, "PolicyName": Self.policyName, "PolicyDocument": policy])
        return arn
    }

    func remove() async throws {
        guard try await arn() != nil else { return }
        try await client.iam(
            "DeleteRolePolicy", ["RoleName": name, "PolicyName": Self.policyName], ignoring: "NoSuchEntity")
        try await client.iam("DeleteRole", ["RoleName": name])
    }

    /// Returns the role's ARN, or nil unless the role exists and was created by this command.
    private func arn() async throws -> String? {
        let roleARN = try await client.iam("GetRole", ["RoleName": name], ignoring: "NoSuchEntity").text("Arn")
        return roleARN.flatMap { matches(arn: $0) && $0.split(separator: ":").count == 5 ? $0 : nil }
    }

    /// Builds the role's policy. KMS keys are allowed only through Secrets Manager, and so only for the secrets that
    /// the role may use.
    private func policy(_ grants: [(service: String, actions: [String], resources: [String])]) -> String {
        JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.array("Statement", grants) { json, grant in
                json.object { json in
                    json.member("Effect", "Allow")
                    json.array("Action", grant.actions) { $0.string(grant.service + ":" + $1) }
                    json.array("Resource", grant.resources) { $0.string($1) }
                    guard grant.service == "kms" else { return }
                    json.object("Condition") {
                        $0.member("StringLike", ["kms:ViaService": "secretsmanager.*.amazonaws.com"])
                    }
                }
            }
        }
    }
}

package import AWSClient
internal import Encodings
internal import HTTPClient
internal import JSON

/// The role that the commands create for a function. Its IAM path distinguishes it from roles created by others.
package struct RotationRole {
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
    func create(rotating: [String], reading: [String], followers: [LoginFollowers.Secret]) async throws -> String {
        // An existing role is left over from an interrupted command, and is reused.
        try await client.iam(
            "CreateRole", ["RoleName": name, "Path": Self.path, "AssumeRolePolicyDocument": Self.trustPolicy],
            ignoring: "EntityAlreadyExists")
        guard let arn = try await arn() else {
            throw ClientFailure("another role is called '\(name)': choose another name, or give --role")
        }
        try await client.iam("UpdateAssumeRolePolicy", ["RoleName": name, "PolicyDocument": Self.trustPolicy])
        var secretARNs: [String: String] = [:]
        for name in Set(rotating + reading) { secretARNs[name] = try await self.arn(ofSecret: name) }
        let policy = RotationRolePolicy(
            function: function, partition: arn.partition, region: client.settings.region, account: arn.account,
            rotating: rotating, reading: reading, followers: followers, secretARNs: secretARNs)
        try await client.iam(
            "PutRolePolicy", ["RoleName": name, "PolicyName": Self.policyName, "PolicyDocument": policy.document])
        return arn.description
    }

    package func remove() async throws {
        guard try await arn() != nil else { return }
        try await client.iam(
            "DeleteRolePolicy", ["RoleName": name, "PolicyName": Self.policyName], ignoring: "NoSuchEntity")
        try await client.iam("DeleteRole", ["RoleName": name])
    }

    /// - Returns: Nil for a pattern, and for a secret that does not exist or that the caller may not describe.
    private func arn(ofSecret secret: String) async throws -> String? {
        guard !secret.contains("*"), !secret.contains("?") else { return nil }
        let answer = try await client.call("DescribeSecret") { $0.member("SecretId", secret) }
        if answer.status >= 500 { try answer.successBody() }
        // After a failover, `secret` may be the former primary's ARN, and the answer has this region's.
        guard let arn = answer.json?["ARN"]?.text,
            secret == answer.json?["Name"]?.text || arn == ARN(secret)?.inRegion(client.settings.region)
        else { return nil }
        return arn
    }

    /// Returns the role's ARN, or nil unless the role exists and was created by this command.
    private func arn() async throws -> ARN? {
        let roleARN = try await client.iam("GetRole", ["RoleName": name], ignoring: "NoSuchEntity").text("Arn")
        return roleARN.flatMap { matches(arn: $0) ? ARN($0) : nil }
    }
}

import Testing

/// Shorthand for common calls to Secrets Manager.
extension TestService {
    /// Creates a secret with a value and returns the version ID.
    @discardableResult
    func create(_ name: String, _ value: String = "value", _ more: [String: any Sendable] = [:]) async throws -> String
    {
        let token = newToken()
        try await ok(
            "CreateSecret",
            ["Name": name, "SecretString": value, "ClientRequestToken": token].merging(more) { _, new in new })
        return token
    }

    /// Adds a version and returns its ID.
    @discardableResult
    func put(_ name: String, _ value: String = "another", stages: [String]? = nil) async throws -> String {
        let token = newToken()
        var members: [String: any Sendable] = ["SecretId": name, "SecretString": value, "ClientRequestToken": token]
        if let stages { members["VersionStages"] = stages }
        try await ok("PutSecretValue", members)
        return token
    }

    /// Returns the secret names from a ListSecrets call, in order.
    func list(_ members: [String: any Sendable] = [:]) async throws -> [String] {
        try await ok("ListSecrets", members).list("SecretList").compactMap { $0["Name"] as? String }
    }

    /// Returns the staging labels by version ID, as DescribeSecret reports them.
    func stages(_ name: String) async throws -> [String: [String]] {
        try await ok("DescribeSecret", ["SecretId": name]).json["VersionIdsToStages"] as? [String: [String]] ?? [:]
    }

    /// Creates a secret and returns its ARN.
    func makeSecret(_ name: String, _ more: [String: any Sendable] = [:]) async throws -> String {
        try await create(name, "value", more)
        return try #require(try await ok("DescribeSecret", ["SecretId": name]).string("ARN"))
    }

    /// Sets a secret's resource policy as the root user.
    func attach(_ policy: String, to secret: String) async throws {
        try await ok("PutResourcePolicy", ["SecretId": secret, "ResourcePolicy": policy])
    }
}

/// Returns a ListSecrets filter.
func filter(_ key: String, _ values: [String]) -> [String: any Sendable] { ["Key": key, "Values": values] }

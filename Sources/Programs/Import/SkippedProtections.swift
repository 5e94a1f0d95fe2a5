package import AWSClient
package import HTTPClient
package import JSON
internal import SecretReader

/// Finds the KMS key and the resource policy that protect a source secret, and that its copy does not get.
package struct SkippedProtections {
    private let source: APIClient
    /// False after the first refusal, so that a large copy does not fill the audit trail with refused calls.
    private var checksPolicies = true
    private var needsPermissionCheck: Bool

    /// - Parameter isCluster: Whether the source is a Conclave cluster, which can be asked for the caller's permissions.
    package init(source: APIClient, isCluster: Bool = false) {
        self.source = source
        needsPermissionCheck = isCluster
    }

    /// - Parameters:
    ///   - secret: The source's description, from a listing or from DescribeSecret.
    ///   - copy: The description of the copy and a client of its cluster, if the copy existed before.
    /// - Returns: Phrases for ``ImportReport/Entry/skipped``.
    package mutating func find(of secret: JSONValue, lackedBy copy: (description: JSONValue, client: APIClient)? = nil)
        async throws(ClientFailure) -> [String]
    {
        var skipped: [String] = []
        if let key = Self.customKey(secret["KmsKeyId"]), Self.customKey(copy?.description["KmsKeyId"]) == nil {
            skipped.append(key)
        }
        guard checksPolicies else { return skipped }
        let isDenied = needsPermissionCheck ? try await Self.isPolicyHidden(of: secret, from: source) : false
        needsPermissionCheck = false
        let answer = isDenied ? nil : try await Self.policy(of: secret, using: source)
        guard let answer, answer.status == 200 else {
            checksPolicies = false
            let reason = answer.map { $0.code ?? $0.refusal } ?? "not allowed"
            return skipped + ["resource policies, if the source has any (cannot check; GetResourcePolicy: \(reason))"]
        }
        guard answer.json?["ResourcePolicy"]?.text != nil else { return skipped }
        if let copy, try await !Self.isPolicyHidden(of: copy.description, from: copy.client),
            try await Self.policy(of: copy.description, using: copy.client).json?["ResourcePolicy"] != nil
        {
            return skipped
        }
        return skipped + ["its resource policy"]
    }

    /// Returns the phrase for a key; nil for a service's default key.
    static func customKey(_ id: JSONValue?) -> String? {
        guard let key = id?.text, !key.contains("alias/aws/") else { return nil }
        return "its KMS key \(key)"
    }

    private static func policy(of secret: JSONValue, using client: APIClient) async throws(ClientFailure)
        -> SecretsAnswer
    {
        try await client.call("GetResourcePolicy") { $0.member("SecretId", id(of: secret)) }
    }

    private static func isPolicyHidden(of secret: JSONValue, from client: APIClient) async throws(ClientFailure) -> Bool
    {
        try await client.lacksPermission("secretsmanager:GetResourcePolicy", on: id(of: secret))
    }

    private static func id(of secret: JSONValue) -> String {
        (secret["ARN"] ?? secret["Name"])?.text ?? ""
    }
}

package import AWSClient
package import HTTPClient
package import JSON

/// Finds the KMS key and the resource policy that protect a source secret, and that its copy does not get.
package struct SkippedProtections {
    private let source: APIClient
    /// False after the first refusal, so that a large copy does not fill the audit trail with refused calls.
    private var checksPolicies = true

    package init(source: APIClient) { self.source = source }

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
        let answer = try await Self.policy(of: secret, using: source)
        guard answer.status == 200 else {
            checksPolicies = false
            return skipped + [
                "any resource policy of this or a later secret (GetResourcePolicy: \(answer.code ?? answer.refusal))"
            ]
        }
        guard answer.json?["ResourcePolicy"]?.text != nil else { return skipped }
        if let copy, try await Self.policy(of: copy.description, using: copy.client).json?["ResourcePolicy"] != nil {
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
        try await client.call("GetResourcePolicy") {
            $0.member("SecretId", (secret["ARN"] ?? secret["Name"])?.text ?? "")
        }
    }
}

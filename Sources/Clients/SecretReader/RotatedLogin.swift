internal import AWSClient
package import HTTPClient
internal import JSON

/// What the cluster does with the database login in a secret that has a rotation.
package struct RotatedLogin: Sendable {
    /// Whether a built-in database function rotates a login that applications share.
    package let isShared: Bool
    /// Whether a write or a rollback queues a check of the login.
    package let isCheckedAfterWrite: Bool
}

extension APIClient {
    /// Asks SearchSecrets, since a grant to write allows that, but not DescribeRotation.
    ///
    /// - Returns: Nil if the caller is denied the search, or the secret is in another account.
    package func rotatedLogin(named name: String, arn: String) async throws(ClientFailure) -> RotatedLogin? {
        let answer = try await call("SearchSecrets", of: "Conclave", isIdempotent: true) { json in
            json.array("Names", [name]) { $0.string($1) }
        }
        return answer.json?.list("SecretList").first { $0["ARN"]?.text == arn }.map {
            RotatedLogin(
                isShared: $0["RotationSharedLogin"] != nil, isCheckedAfterWrite: $0["RotationChecksLogin"] != nil)
        }
    }
}

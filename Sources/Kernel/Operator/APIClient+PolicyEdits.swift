package import AWSClient
internal import HTTPClient
internal import Identities

extension APIClient {
    private static let policyEditAttemptsMax = 30

    /// Repeats `edit` while others change the policy between its read and its write. The write must have the
    /// `PolicyHash` of what it has read.
    package func editingPolicy<Value>(_ edit: () async throws -> Value) async throws -> Value {
        for round in 1..<Self.policyEditAttemptsMax {
            do { return try await edit() } catch let failure as ClientFailure
                where failure.code == IdentityFailure.Code.policyChanged.rawValue
            {
                try await Task.sleep(for: RetryPolicy.conflicts.delay(afterRound: round))
            }
        }
        return try await edit()
    }

    /// Replaces a role's trust policy, provided that it is still `old`.
    package func replaceTrustPolicy(_ old: String, with new: String, ofRole name: String) async throws {
        try await iam(
            "UpdateAssumeRolePolicy",
            ["RoleName": name, "PolicyDocument": new, PolicyHash.memberName: PolicyHash.of(old)],
            isIdempotent: true)
    }
}

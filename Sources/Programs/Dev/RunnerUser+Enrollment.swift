package import AWSClient
internal import Encodings
internal import HTTPClient

/// Gives a runner on another machine its key, without a lasting secret in the token that the operator carries there.
///
/// The user starts with an enrollment policy. It denies the runner's work, and until a deadline lets the user replace
/// its key and delete that policy. The token's key is thus useless once it is exchanged, or after the deadline.
extension RunnerUser {
    private static let enrollmentPolicyName = "enrollment"

    /// Creates the user, and returns the key for the token.
    ///
    /// - Parameter deadline: In seconds since 1970.
    package func invite(until deadline: Int64, root: AccessCredentials) async throws -> AccessCredentials {
        guard let arn = try await create(as: root) else { throw ClientFailure("the user \(name) exists already") }
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"conclave:*","Resource":"*"},\
            {"Effect":"Allow","Resource":"\(arn)",\
            "Action":["iam:ListAccessKeys","iam:CreateAccessKey","iam:DeleteAccessKey","iam:DeleteUserPolicy"],\
            "Condition":{"DateLessThan":{"aws:CurrentTime":"\(UTCTime(millisecondsSince1970: deadline * 1_000).text)"}}}]}
            """
        try await iam(
            "PutUserPolicy", [("PolicyName", Self.enrollmentPolicyName), ("PolicyDocument", policy)], as: root)
        return try await createKey(as: root)
    }

    /// Replaces the token's key with a new one in `keyFile`. A second call continues an interrupted one.
    package func enroll(with invitation: AccessCredentials, keyFile: String) async throws {
        if let key = Self.key(in: keyFile) {
            do { try await finishEnrollment(as: key) } catch let failure as ClientFailure
                where failure.code == "AccessDenied"
            {
                // The interrupted call has deleted the policy, unless it did not even delete the token's key.
                if try await account(of: invitation) != nil { throw failure }
            }
            return
        }
        try await deleteKeys(except: invitation)
        let key = try await createKey(as: invitation)
        try Self.write(key, to: keyFile)
        try await finishEnrollment(as: key)
    }

    private func finishEnrollment(as key: AccessCredentials) async throws {
        try await deleteKeys(except: key)
        try await iam("DeleteUserPolicy", [("PolicyName", Self.enrollmentPolicyName)], as: key)
    }

    private func deleteKeys(except key: AccessCredentials) async throws {
        for id in try await iam("ListAccessKeys", as: key).texts("AccessKeyId") where id != key.accessKeyID {
            try await iam("DeleteAccessKey", [("AccessKeyId", id)], as: key)
        }
    }
}

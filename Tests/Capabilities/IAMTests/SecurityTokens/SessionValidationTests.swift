import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Parameters of AWS Security Token Service", .timeLimit(.minutes(5)))
struct SessionValidationTests {
    private static let role = "arn:aws:iam::123456789012:role/app"

    @Test func `invalid parameters are refused and quoted in the error`() async throws {
        let user = try await TestService().user("alice")
        let prefix = "1 validation error detected: Value "
        let session = ["RoleArn": Self.role, "RoleSessionName": "s1"]
        let cases: [(String, [String: String], String)] = [
            (
                "AssumeRole", ["RoleArn": Self.role],
                prefix + "null at 'roleSessionName' failed to satisfy constraint: Member must not be null"
            ),
            (
                "AssumeRole", session.merging(["RoleSessionName": ""]) { $1 },
                prefix
                    + "'' at 'roleSessionName' failed to satisfy constraint: Member must have length greater than or equal to 2"
            ),
            (
                "AssumeRole", session.merging(["RoleSessionName": "a b"]) { $1 },
                prefix
                    + #"'a b' at 'roleSessionName' failed to satisfy constraint: Member must satisfy regular expression pattern: [\w+=,.@-]*"#
            ),
            (
                "AssumeRole", session.merging(["DurationSeconds": "100"]) { $1 },
                prefix
                    + "'100' at 'durationSeconds' failed to satisfy constraint: Member must have value greater than or equal to 900"
            ),
            (
                "AssumeRole", session.merging(["ExternalId": "a b"]) { $1 },
                prefix
                    + #"'a b' at 'externalId' failed to satisfy constraint: Member must satisfy regular expression pattern: [\w+=,.@:\/-]*"#
            ),
            (
                "AssumeRole", session.merging(["RoleArn": "arn"]) { $1 },
                prefix
                    + "'arn' at 'roleArn' failed to satisfy constraint: Member must have length greater than or equal to 20"
            ),
            (
                "AssumeRole", session.merging(["RoleArn": "role/123456789012345"]) { $1 },
                "role/123456789012345 is invalid"
            ),
            (
                "GetFederationToken", ["Name": "a/b"],
                prefix
                    + #"'a/b' at 'name' failed to satisfy constraint: Member must satisfy regular expression pattern: [\w+=,.@-]*"#
            ),
            (
                "GetSessionToken", ["DurationSeconds": "129601"],
                prefix
                    + "'129601' at 'durationSeconds' failed to satisfy constraint: Member must have value less than or equal to 129600"
            ),
        ]
        for (action, parameters, message) in cases {
            #expect(
                try await user.call(action, parameters).error == TestRefusal(type: "ValidationError", message: message))
        }
    }

    @Test func `MFA codes are always refused`() async throws {
        let user = try await TestService().user("alice")
        let device = ["SerialNumber": "arn:aws:iam::123456789012:mfa/alice", "TokenCode": "123456"]
        let session = device.merging(["RoleArn": Self.role, "RoleSessionName": "s1"]) { $1 }
        for (action, parameters) in [("GetSessionToken", device), ("AssumeRole", session)] {
            let error = try await user.call(action, parameters).error
            #expect(error.status == 403 && error.type == "AccessDenied")
            #expect(error.message?.hasPrefix("MultiFactorAuthentication failed, unable to validate MFA code.") == true)
        }
    }
}

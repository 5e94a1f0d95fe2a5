import Identities
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("AssumeRole", .timeLimit(.minutes(5)))
struct AssumeRoleTests {
    private static let hour = 3_600

    private static func denied(_ caller: String, _ action: String = "sts:AssumeRole", on role: String) -> TestRefusal {
        TestRefusal(
            status: 403, type: "AccessDenied",
            message: "User: \(caller) is not authorized to perform: \(action) on resource: \(role)")
    }

    @Test func `credentials of a role work everywhere until they expire`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let user = try await service.user("alice", policy: policy("sts:AssumeRole"))
        let role = try await service.role(
            "app", path: "/team/", trust: trust(), policy: policy("secretsmanager:GetSecretValue"))
        #expect(role == "arn:aws:iam::123456789012:role/team/app")
        let arn = "arn:aws:sts::123456789012:assumed-role/app/build-7"

        let answer = try await user.call("AssumeRole", ["RoleArn": role, "RoleSessionName": "build-7"])
        #expect(
            answer.status == 200 && answer.element("Arn") == arn
                && answer.element("Expiration") == "2026-01-02T04:04:05Z")
        #expect(
            answer.element("AssumedRoleId")?.hasPrefix("AROA") == true
                && answer.element("AssumedRoleId")?.hasSuffix(":build-7") == true)
        #expect(answer.element("AccessKeyId")?.hasPrefix("ASIA") == true && answer.element("SourceIdentity") == nil)
        #expect((1...100).contains(answer.element("PackedPolicySize").flatMap { Int($0) } ?? 0))

        let session = try await user.session("AssumeRole", ["RoleArn": role, "RoleSessionName": "build-7"])
        #expect(try await session.arn() == arn)
        #expect(try await session.read("s").string("SecretString") == "value")
        #expect(try await user.read("s").refusal.type == "AccessDeniedException")
        var withoutToken = session
        withoutToken.token = nil
        #expect(
            try await withoutToken.call("GetCallerIdentity").error
                == TestRefusal(
                    status: 403, type: "InvalidClientTokenId",
                    message: "The security token included in the request is invalid."))

        service.advance(milliseconds: Int64(Self.hour) * 1_000 - 1_000)
        #expect(try await session.arn() == arn)
        service.advance(milliseconds: 1_000)
        let expired = "The security token included in the request is expired"
        #expect(
            try await session.call("GetCallerIdentity").error
                == TestRefusal(status: 403, type: "ExpiredToken", message: expired))
        #expect(try await session.read("s").refusal == TestRefusal(type: "ExpiredTokenException", message: expired))
    }

    @Test func `errors do not reveal which roles exist`() async throws {
        let service = try TestService()
        try await service.makeAccount(TestService.otherAccount)
        let user = try await service.user("alice", policy: policy("sts:AssumeRole"))
        try await service.user("bob")
        let me = "arn:aws:iam::123456789012:user/alice"
        let others = try await service.role("others", trust: trust("arn:aws:iam::123456789012:user/bob"))
        let open = try await service.role("open", trust: trust())
        for role in [
            others, "arn:aws:iam::123456789012:role/none", "arn:aws:iam::210987654321:role/open",
            "arn:aws:iam::111111111111:role/open",
            "arn:aws:iam::123456789012:role/path/open", "arn:aws:iam::123456789012:user/alice",
        ] {
            #expect(
                try await user.call("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"]).error
                    == Self.denied(me, on: role))
        }
        let unprivileged = try await service.user("carol")
        #expect(
            try await unprivileged.call("AssumeRole", ["RoleArn": open, "RoleSessionName": "s1"]).error
                == Self.denied("arn:aws:iam::123456789012:user/carol", on: open))
        #expect(
            try await service.callSTSAsRoot("AssumeRole", ["RoleArn": open, "RoleSessionName": "s1"]).error
                == TestRefusal(status: 403, type: "AccessDenied", message: "Roles may not be assumed by root accounts.")
        )
    }

    @Test func `a cross-account role needs an allow in both accounts`() async throws {
        let service = try TestService()
        try await service.makeAccount(TestService.otherAccount)
        let role = try await service.role("guest", trust: trust(), of: TestService.otherAccount)
        let trusted = try await service.role(
            "partner", trust: trust(TestService.account, if: ["StringEquals": ["sts:ExternalId": "x:7"]]),
            of: TestService.otherAccount)
        let allowed = try await service.user("alice", policy: policy("sts:AssumeRole"))
        let unprivileged = try await service.user("bob")
        let session = try await allowed.session("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"])
        #expect(try await session.arn() == "arn:aws:sts::210987654321:assumed-role/guest/s1")
        #expect(try await unprivileged.call("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"]).status == 403)

        var parameters = ["RoleArn": trusted, "RoleSessionName": "s1"]
        #expect(
            try await allowed.call("AssumeRole", parameters).error
                == Self.denied("arn:aws:iam::123456789012:user/alice", on: trusted))
        parameters["ExternalId"] = "x:7"
        #expect(try await allowed.call("AssumeRole", parameters).status == 200)
    }

    @Test func `duration is capped by the role's maximum, and at one hour when chaining`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("sts:AssumeRole"))
        let long = try await service.role(
            "long", trust: trust(), policy: policy("sts:AssumeRole"), seconds: 2 * Self.hour)
        func parameters(_ seconds: Int) -> [String: String] {
            ["RoleArn": long, "RoleSessionName": "s1", "DurationSeconds": "\(seconds)"]
        }
        let overMaximum = TestRefusal(
            type: "ValidationError",
            message: "The requested DurationSeconds exceeds the MaxSessionDuration set for this role.")
        #expect(
            try await user.call("AssumeRole", parameters(2 * Self.hour)).element("Expiration") == "2026-01-02T05:04:05Z"
        )
        #expect(try await user.call("AssumeRole", parameters(2 * Self.hour + 1)).error == overMaximum)

        let sessions = [
            try await user.session("AssumeRole", parameters(900)), try await user.session("GetSessionToken"),
        ]
        for session in sessions {
            #expect(try await session.call("AssumeRole", parameters(Self.hour)).status == 200)
            #expect(
                try await session.call("AssumeRole", parameters(Self.hour + 1)).error
                    == TestRefusal(
                        type: "ValidationError",
                        message:
                            "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining."
                    ))
            #expect(try await session.call("AssumeRole", parameters(2 * Self.hour + 1)).error == overMaximum)
        }
    }

    @Test func `a session ends with its role`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("sts:AssumeRole"))
        let role = try await service.role("app", trust: trust())
        let session = try await user.session("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"])
        #expect(try await session.arn() != nil)
        try await service.changeIdentities { try $0.deleteRole("app") }
        try await service.role("app", trust: trust())
        #expect(try await session.call("GetCallerIdentity").error.type == "InvalidClientTokenId")
        #expect(try await session.read("s").refusal.type == "UnrecognizedClientException")
    }
}

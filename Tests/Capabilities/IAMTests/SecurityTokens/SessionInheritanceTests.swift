import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Session tags and source identities", .timeLimit(.minutes(5)))
struct SessionInheritanceTests {
    private static let actions = ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"]

    private static func tags(_ tags: KeyValuePairs<String, String>, transitive: [String] = []) -> [String: String] {
        var parameters: [String: String] = [:]
        for (index, tag) in tags.enumerated() {
            parameters["Tags.member.\(index + 1).Key"] = tag.key
            parameters["Tags.member.\(index + 1).Value"] = tag.value
        }
        for (index, key) in transitive.enumerated() { parameters["TransitiveTagKeys.member.\(index + 1)"] = key }
        return parameters
    }

    private static func assume(_ role: String, _ more: [String: String] = [:]) -> [String: String] {
        ["RoleArn": role, "RoleSessionName": "s1"].merging(more) { $1 }
    }

    @Test func `session tags affect access, and only transitive tags are inherited`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let user = try await service.user("alice", policy: policy("sts:*"))
        let reader = jsonText([
            "Version": "2012-10-17",
            "Statement": [
                ["Effect": "Allow", "Action": "sts:*", "Resource": "*"],
                [
                    "Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*",
                    "Condition": ["StringEquals": ["aws:PrincipalTag/Team": "blue"]],
                ],
            ] as [[String: any Sendable]],
        ])
        let first = try await service.role("first", trust: trust(TestService.account, Self.actions), policy: reader)
        let second = try await service.role("second", trust: trust(TestService.account, Self.actions), policy: reader)
        let untagged = try await service.role("untagged", trust: trust())

        for (transitive, isRead) in [([], false), (["team"], true)] {
            let session = try await user.session(
                "AssumeRole", Self.assume(first, Self.tags(["Team": "blue", "x": ""], transitive: transitive)))
            #expect(try await session.read("s").string("SecretString") == "value")
            let next = try await session.session("AssumeRole", Self.assume(second))
            #expect(try await next.read("s").status == (isRead ? 200 : 400))
            let third = try await next.session("AssumeRole", Self.assume(first))
            #expect(try await third.read("s").status == (isRead ? 200 : 400))
            // Inheriting tags needs the same permission as setting them.
            let refused = try await session.call("AssumeRole", Self.assume(untagged))
            #expect(refused.status == (isRead ? 403 : 200))
            #expect(
                refused.element("Message")?.contains("perform: sts:TagSession on resource: \(untagged)")
                    == (isRead ? true : nil))
            guard isRead else { continue }
            #expect(
                try await session.call("AssumeRole", Self.assume(second, Self.tags(["TEAM": "red"]))).error
                    == TestRefusal(
                        type: "InvalidParameterValue",
                        message:
                            "One of the specified transitive tag keys can't be set because it conflicts with a transitive tag key from the calling "
                            + "session."))
        }
    }

    @Test func `invalid tags are refused`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("sts:*"))
        let role = try await service.role("app", trust: trust(TestService.account, Self.actions))
        let cases: [([String: String], String)] = [
            (
                Self.tags(["a": "1", "A": "2"]),
                "Duplicate tag keys found. Please note that Tag keys are case insensitive."
            ),
            (
                Self.tags(["a": "1"], transitive: ["b"]),
                "The specified transitive tag key must be included in the requested tags."
            ),
            (Self.tags(["AWS:a": "1"]), "Tag keys beginning with aws: are reserved for system use."),
        ]
        for (parameters, message) in cases {
            #expect(
                try await user.call("AssumeRole", Self.assume(role, parameters)).error
                    == TestRefusal(type: "InvalidParameterValue", message: message))
        }
    }

    @Test func `a source identity is inherited and cannot be changed`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("sts:*"))
        let first = try await service.role(
            "first", trust: trust(TestService.account, Self.actions), policy: policy("sts:*"))
        let withoutSourceIdentity = try await service.role("silent", trust: trust())
        let everybody: [String: any Sendable] = ["Effect": "Allow", "Principal": ["AWS": "*"]]
        let strict = try await service.role(
            "strict",
            trust: jsonText([
                "Version": "2012-10-17",
                "Statement": [
                    everybody.merging(["Action": "sts:AssumeRole"]) { $1 },
                    everybody.merging([
                        "Action": "sts:SetSourceIdentity", "Condition": ["StringEquals": ["sts:SourceIdentity": "bob"]],
                    ]) { $1 },
                ],
            ]))

        #expect(
            try await user.call("AssumeRole", Self.assume(withoutSourceIdentity, ["SourceIdentity": "alice"])).element(
                "Message")?
                .contains("perform: sts:SetSourceIdentity on resource: \(withoutSourceIdentity)") == true)
        let session = try await user.session("AssumeRole", Self.assume(first, ["SourceIdentity": "alice"]))
        #expect(try await session.call("AssumeRole", Self.assume(first)).element("SourceIdentity") == "alice")
        #expect(try await session.call("AssumeRole", Self.assume(first, ["SourceIdentity": "alice"])).status == 200)
        #expect(
            try await session.call("AssumeRole", Self.assume(first, ["SourceIdentity": "carol"])).error
                == TestRefusal(
                    type: "ValidationError", message: "The source identity is already set for this assume role session")
        )
        for (role, action) in [(withoutSourceIdentity, "sts:AssumeRole"), (strict, "sts:SetSourceIdentity")] {
            let message = try await session.call("AssumeRole", Self.assume(role)).element("Message")
            #expect(message?.contains("perform: \(action) on resource: \(role)") == true, "\(message ?? "none")")
        }
    }
}

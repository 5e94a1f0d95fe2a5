import CommandLine
import Access
import Identities
import IdentityProvider
import Testing

@testable import API

@testable import APISupport
@testable import IAM
@testable import SecretsManagerSupport

@testable import State

@Suite("AssumeRoleWithWebIdentity", .timeLimit(.minutes(5)))
struct WebIdentityRoleTests {
    private static let issuer = "oidc.example.com/id/ABC"
    private static let provider = "arn:aws:iam::123456789012:oidc-provider/\(issuer)"
    private static let refused = TestRefusal(
        type: "InvalidIdentityToken",
        message:
            "The web identity token provided could not be validated. See the AssumeRoleWithWebIdentity documentation for requirements."
    )
    private static func denied(_ action: String = "AssumeRoleWithWebIdentity") -> TestRefusal {
        TestRefusal(status: 403, type: "AccessDenied", message: "Not authorized to perform sts:\(action)")
    }

    private let service: TestService
    private let role: String

    /// Creates a provider with keys, and a role that trusts one of its subjects.
    init() async throws {
        service = try TestService()
        try await service.changeIdentities { identities in
            let arn = try identities.createOpenIDProvider(
                "https://\(Self.issuer)", clientIDs: ["sts.amazonaws.com"], at: 0
            ).arn
            #expect(arn == Self.provider)
        }
        try await AccountManager(service.services).setProviderKeys(TokenMaker.defaultKeySet, of: Self.provider)
        role = try await service.role(
            "app",
            trust: Self.federated(
                if:
                    #"{"StringEquals":{"\#(Self.issuer):sub":"system:serviceaccount:ns:app","\#(Self.issuer):aud":"sts.amazonaws.com"}}"#
            ),
            policy: policy("secretsmanager:GetSecretValue"))
    }

    private static func federated(_ actions: String = #""sts:AssumeRoleWithWebIdentity""#, if condition: String = "{}")
        -> String
    {
        #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":[\#(actions)],"Principal":{"Federated":"\#(provider)"},"Condition":\#(condition)}}"#
    }

    private func token(_ change: (inout TokenMaker) -> Void = { _ in }) -> String {
        var maker = TokenMaker()
        let second = service.now.millisecondsSince1970 / 1_000
        maker.claims["iat"] = "\(second)"
        maker.claims["exp"] = "\(second + 3_600)"
        change(&maker)
        return maker.token
    }

    /// Sends an unsigned AssumeRoleWithWebIdentity request.
    private func assumeRole(_ role: String, _ token: String, _ more: [String: String] = [:]) async throws -> TestAnswer
    {
        let parameters = ["RoleArn": role, "RoleSessionName": "pod", "WebIdentityToken": token].merging(more) { $1 }
        return try await service.send(
            headers: [
                ("host", TestService.host), ("content-type", "application/x-www-form-urlencoded"),
                ("authorization", "Bearer x"),
                ("x-amz-security-token", "x"),
            ], body: TestService.form("AssumeRoleWithWebIdentity", parameters))
    }

    @Test func `a valid token grants the role's permissions`() async throws {
        try await service.create("s", "value")
        let answer = try await assumeRole(role, token(), ["DurationSeconds": "900"])
        #expect(
            answer.status == 200 && answer.element("SubjectFromWebIdentityToken") == "system:serviceaccount:ns:app",
            "\(answer.body)")
        #expect(answer.element("Audience") == "sts.amazonaws.com")
        #expect(answer.element("Provider") == "arn:aws:iam::\(TestService.account):oidc-provider/\(Self.issuer)")
        #expect(answer.element("Arn") == "arn:aws:sts::123456789012:assumed-role/app/pod")
        #expect(answer.element("Expiration") == "2026-01-02T03:19:05Z")
        let session = try service.session(answer)
        #expect(try await session.read("s").string("SecretString") == "value")
        let narrow = try service.session(
            try await assumeRole(role, token(), ["Policy": policy("secretsmanager:ListSecrets")]))
        #expect(try await narrow.read("s").refusal.type == "AccessDeniedException")

        // As in AWS, deleting the provider leaves open sessions valid, but deleting the role ends them.
        try await service.changeIdentities { try $0.deleteOpenIDProvider(Self.provider) }
        #expect(try await session.read("s").status == 200)
        #expect(try await assumeRole(role, token()).error == Self.refused)
        try await service.changeIdentities { identities in
            try identities.deleteInlinePolicy("p", on: .role("app"))
            try identities.deleteRole("app")
        }
        #expect(try await session.read("s").refusal.type == "UnrecognizedClientException")
    }

    /// A caller without a token from a provider learns nothing about providers, their client IDs or their keys.
    @Test func `all tokens that the provider did not sign get the same error`() async throws {
        try await service.makeAccount(TestService.otherAccount)
        let other = "https://other.example.com"
        try await service.changeIdentities {
            _ = try $0.createOpenIDProvider(other, clientIDs: ["sts.amazonaws.com"], at: 0)
        }
        let genuine = token()
        let forged = String(genuine.dropLast(10)) + (genuine.hasSuffix("AAAAAAAAAA") ? "BBBBBBBBBB" : "AAAAAAAAAA")
        let tokens = [
            forged, token { $0.header["kid"] = #""five""# }, token { $0.claims["iss"] = "\"\(other)\"" },
            token {
                $0.key = ProviderKey(rsaBitCount: 2_048)
                $0.claims["aud"] = #""someone else""#
            },
            token { $0.claims["iss"] = #""https://unknown.example.com""# },
            token { $0.claims["iss"] = #""https://oidc.example.com/id/abc""# },
        ]
        for token in tokens { #expect(try await assumeRole(role, token).error == Self.refused) }
        let forOthers = token { $0.claims["aud"] = #""someone else""# }
        #expect(
            try await assumeRole(role, forOthers).error
                == TestRefusal(type: "InvalidIdentityToken", message: "Incorrect token audience"))
        for account in [TestService.otherAccount, "111111111111", "none"] {
            #expect(try await assumeRole("arn:aws:iam::\(account):role/app", genuine).error == Self.refused)
        }
        try await service.changeIdentities { $0.setDisabled(true) }
        #expect(try await assumeRole(role, genuine).error == Self.refused)
    }

    @Test func `the trust policy decides which tokens may assume the role`() async throws {
        let otherSubject = token { $0.claims["sub"] = #""system:serviceaccount:ns:other""# }
        #expect(try await assumeRole(role, otherSubject).error == Self.denied())
        #expect(try await assumeRole("arn:aws:iam::123456789012:role/none", token()).error == Self.denied())
        let forUsers = try await service.role("users", trust: trust())
        #expect(try await assumeRole(forUsers, token()).error == Self.denied())
        let accountPrincipals =
            #""Principal":{"AWS":"*"},"Condition":{"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::123456789012:*"}}"#
        let action = #""Effect":"Allow","Action":"sts:AssumeRoleWithWebIdentity""#
        let forAll = try await service.role("all", trust: #"{"Statement":{\#(action),\#(accountPrincipals)}}"#)
        #expect(try await assumeRole(forAll, token()).error == Self.denied())
        let withMethod = try await service.role(
            "mfa", trust: Self.federated(if: #"{"ForAnyValue:StringEquals":{"\#(Self.issuer):amr":"mfa"}}"#))
        #expect(try await assumeRole(withMethod, token()).error == Self.denied())
        #expect(try await assumeRole(withMethod, token { $0.claims["amr"] = #"["pwd","mfa"]"# }).status == 200)
        #expect(
            try await assumeRole(role, token { $0.claims["https://aws.amazon.com/roles"] = "[]" }).error.message
                == "The target role ARN is not present in the roles claim of the identity token")
        let long = try await assumeRole(role, token(), ["DurationSeconds": "3601"])
        #expect(long.error.message == "The requested DurationSeconds exceeds the MaxSessionDuration set for this role.")
    }

    @Test func `tags and a source identity come from the provider only`() async throws {
        let tagged = token {
            $0.claims["https://aws.amazon.com/tags"] = #"{"principal_tags":{"Team":["a"]}}"#
            $0.claims["https://aws.amazon.com/source_identity"] = #""alice""#
        }
        #expect(try await assumeRole(role, tagged).error == Self.denied("TagSession"))
        let actions = #""sts:AssumeRoleWithWebIdentity","sts:TagSession","sts:SetSourceIdentity""#
        let open = try await service.role(
            "open", trust: Self.federated(actions),
            policy: Document.of(
                Document.statement(
                    "Allow", ["secretsmanager:GetSecretValue"],
                    if:
                        #"{"StringEquals":{"aws:PrincipalTag/Team":"a","\#(Self.issuer):sub":"system:serviceaccount:ns:app"}}"#
                )))
        try await service.create("s", "value")
        let answer = try await assumeRole(open, tagged)
        #expect(answer.element("SourceIdentity") == "alice")
        #expect(try await service.session(answer).read("s").status == 200)
        let manyTags = (0...50).map { #""k\#($0)":["v"]"# }.joined(separator: ",")
        let tags = "https://aws.amazon.com/tags"
        for (claim, value, word) in [
            (tags, #"{"principal_tags":{"\#(String(repeating: "k", count: 129))":["v"]}}"#, "principal_tags"),
            (tags, #"{"principal_tags":{"k":["\#(String(repeating: "v", count: 257))"]}}"#, "principal_tags"),
            (tags, #"{"principal_tags":{\#(manyTags)}}"#, "principal_tags"),
            ("https://aws.amazon.com/source_identity", #""a""#, "source_identity"),
            ("https://aws.amazon.com/source_identity", #""aws:alice""#, "source_identity"),
        ] {
            let refusal = TestRefusal(
                type: "InvalidIdentityToken", message: "\(word) passed in claim is not in correct format.")
            #expect(try await assumeRole(open, token { $0.claims[claim] = value }).error == refusal)
        }
        let own = ["Tags.member.1.Key": "Team", "Tags.member.1.Value": "a", "SourceIdentity": "alice"]
        let selfAsserted = try await assumeRole(open, token(), own)
        #expect(selfAsserted.status == 200 && selfAsserted.element("SourceIdentity") == nil)
        #expect(try await service.session(selfAsserted).read("s").refusal.type == "AccessDeniedException")
    }

    @Test func `parameters are validated first, then the token's format and expiry`() async throws {
        let short = try await assumeRole(role, "abc").error
        #expect(short.type == "ValidationError" && short.message?.contains("abc") == false, "\(short)")
        #expect(
            try await assumeRole("an ARN of a role, is it not", "abcd").error
                == TestRefusal(type: "ValidationError", message: "an ARN of a role, is it not is invalid"))
        #expect(try await assumeRole(role, "abcd").error.type == "InvalidIdentityToken")
        let expired = token { $0.claims["exp"] = "\(TestService.Clock.start / 1_000 - 300)" }
        #expect(try await assumeRole(role, expired).error.type == "ExpiredTokenException")
        let oversized = try await assumeRole(role, token(), ["Policy": String(repeating: " ", count: 131_072)])
        #expect(
            oversized.error
                == TestRefusal(type: "MalformedQueryString", message: "The request is longer than 131072 bytes."))
    }

    @Test func `an invalid token counts toward throttling the connection`() async throws {
        #expect(try await assumeRole(role, "abcd").isUnauthenticated)
        #expect(try await assumeRole(role, token()).isUnauthenticated == false)
    }

    @Test func `an operator registers the keys of a provider`() async throws {
        let accounts = AccountManager(service.services)
        #expect(try await accounts.providerKeys(of: Self.provider).keys == ["four", "one", "three", "two"])
        let before = token()
        try await accounts.setProviderKeys(TokenMaker.keySet([("two", .p256)]), of: Self.provider)
        #expect(try await assumeRole(role, before).error == Self.refused)
        #expect(
            try await assumeRole(
                role,
                token {
                    $0.key = .p256
                    $0.header["alg"] = #""ES256""#
                    $0.header["kid"] = #""two""#
                }
            ).status == 200)
        await #expect(throws: CommandFailure.self) { try await accounts.setProviderKeys("{}", of: Self.provider) }
        await #expect(throws: CommandFailure.self) {
            try await accounts.setProviderKeys(TokenMaker.defaultKeySet, of: Self.provider + "D")
        }
        await #expect(throws: CommandFailure.self) {
            try await accounts.providerKeys(of: "https://oidc.example.com/id/ABC")
        }
        #expect(try await accounts.providerKeys(of: Self.provider).keys == ["two"])
    }
}

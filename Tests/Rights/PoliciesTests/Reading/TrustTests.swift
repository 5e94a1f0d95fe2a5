import Testing

@testable import Policies

struct TrustTests {
    private static let github = "token.actions.githubusercontent.com"
    private static let providers = "arn:aws:iam::123456789012:oidc-provider/"

    /// Returns the rule broken by an `Allow` with this principal and condition, or nil.
    private func brokenRule(_ principal: String, _ condition: String) -> PolicyError.Rule? {
        let document = Example.document(
            #"{"Effect":"Allow","Principal":\#(principal),"Action":"sts:AssumeRoleWithWebIdentity","Condition":\#(condition)}"#
        )
        #expect(throws: Never.self) { try Policy(stored: document, for: .trust) }
        do throws(PolicyError) { _ = try Policy(document, for: .trust) } catch { return error.rule }
        return nil
    }

    @Test(
        arguments: [
            (github, "StringLike", "sub", "repo:acme/*", true),
            (github, "StringLike", "sub", "repo:acme@*/app@*:*", true),
            (github, "StringEquals", "repository_id", "74", true), (github, "StringLike", "repository", "acme/*", true),
            (github, "StringLike", "sub", "repo:*", false), (github, "StringLike", "sub", "repo:acme*", false),
            (github, "StringLike", "sub", "repo:*/app:*", false),
            (github, "StringLike", "sub", #"repo:acme/*","*"#, false),
            (github, "StringLike", "repository_id", "7?", false),
            (github, "StringEquals", "sub", "${\(github):sub}", false),
            (github, "StringNotEquals", "sub", "repo:acme/app", false),
            (github, "StringEqualsIfExists", "enterprise", "acme", false),
            (github, "ForAllValues:StringEquals", "enterprise", "acme", false), (github, "Null", "sub", "false", false),
            (github, "StringEquals", "ref", "refs/heads/main", false),
            ("GitLab.com:443/", "StringLike", "sub", "*", false),
            ("gitlab.com/", "StringLike", "sub", "project_path:acme/*", true),
            ("codeberg.org/api/actions", "StringLike", "sub", "repo:acme-9/*", true),
            ("codeberg.org/api/actions", "StringLike", "sub", "repo:acme-*", false),
            ("gitlab.example.org", "StringLike", "sub", "*", true),
            ("accounts.google.com", "StringLike", "email", "*@example.org", true),
            ("accounts.google.com", "StringLike", "email", "*@gmail.com", false),
            ("accounts.google.com", "StringLike", "email", "ann@*", false),
            ("accounts.google.com", "StringEquals", "aud", "1070", true),
            ("accounts.google.com", "StringEquals", "aud", "1070.apps.googleusercontent.com", false),
        ] as [(String, String, String, String, Bool)])
    func `a public issuer needs a condition that pins the owner`(row: (String, String, String, String, Bool)) {
        let (issuer, comparison, claim, value, isAccepted) = row
        let rule = brokenRule(
            #"{"Federated":"\#(Self.providers)\#(issuer)"}"#,
            #"{"\#(comparison)":{"\#(issuer):\#(claim)":["\#(value)"]}}"#)
        if case .openToPublic? = rule { #expect(!isAccepted) } else { #expect(isAccepted && rule == nil) }
    }

    @Test(arguments: [
        github, "gitlab.com", "codeberg.org/api/actions", "accounts.google.com", "agent.buildkite.com",
        "app.terraform.io",
    ])
    func `a public issuer without an owner is refused, and admits nobody if it is stored`(issuer: String) throws {
        let provider = #"{"Federated":"\#(Self.providers)\#(issuer)"}"#
        func statement(_ effect: String, _ principal: String, _ condition: String = "{}") -> String {
            #"{"Effect":"\#(effect)","Principal":\#(principal),"Action":"sts:AssumeRoleWithWebIdentity","Condition":\#(condition)}"#
        }
        let actor = #"{"StringEquals":{"\#(issuer):actor":"ann"}}"#
        let others = #"{"StringNotLike":{"\#(issuer):sub":"repo:acme/*"}}"#
        let service = #"{"Effect":"Allow","Principal":{"Service":"lambda.amazonaws.com"},"Action":"sts:AssumeRole"}"#
        let role = try #require(ResourceName(arn: "arn:aws:iam::123456789012:role/app"))
        func admitted(by statements: [String]) throws -> [Bool] {
            let policy = try Policy(stored: Example.document(statements.joined(separator: ",")), for: .trust)
            let requests: [(Caller, String)] = [
                (.webIdentity(provider: Self.providers + issuer), "sts:AssumeRoleWithWebIdentity"),
                (.service("lambda.amazonaws.com"), "sts:AssumeRole"),
            ]
            return requests.map { caller, action in
                CallerPolicies.none.decide(
                    AccessRequest(caller: caller, action: Action(action), resource: role), resourcePolicy: policy
                ) { .text($0 == ConditionKey("\(issuer):sub") ? "repo:acme/app" : "ann") }.isAllowed
            }
        }
        let owned = statement("Allow", provider, #"{"StringEquals":{"\#(issuer):sub":"repo:acme/app"}}"#)
        #expect(try admitted(by: [owned, service]) == [true, true])
        for open in [
            statement("Allow", provider), statement("Allow", provider, actor), statement("Allow", #""*""#, actor),
            statement("Allow", provider, #"{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}"#),
            statement("Allow", provider, #"{"StringEquals":{"\#(issuer):aud":"a"}}"#),
            statement("Allow", provider) + "," + statement("Deny", provider, others),
        ] {
            let document = Example.document([owned, service, open].joined(separator: ","))
            #expect(throws: PolicyError.self) { try Policy(document, for: .trust) }
            #expect(try Policy(stored: document, for: .trust).trustExposure?.isPublic == true)
            #expect(try admitted(by: [owned, service, open]) == [false, false])
        }
    }

    @Test func `a wildcard principal includes public issuers, so it needs a restricting condition`() {
        for key in ["aws:PrincipalAccount", "sts:ExternalId", "idp.example.org:sub", "gitlab.com:project_id"] {
            #expect(brokenRule(#""*""#, #"{"StringEquals":{"\#(key)":"1"}}"#) == nil)
            #expect(brokenRule(#""*""#, #"{"StringNotEquals":{"\#(key)":"1"}}"#) == .openToAllIssuers)
        }
        for key in ["sts:RoleSessionName", "gitlab.com:aud", "aws:RequestTag/team"] {
            #expect(brokenRule(#"{"AWS":"*"}"#, #"{"StringEquals":{"\#(key)":"1"}}"#) == .openToAllIssuers)
        }
    }

    @Test func `a condition key refers to a claim of one issuer only`() {
        for (issuer, key, claim) in [
            ("h.org/T/", "h.org/t:Ref", "ref"), ("h.org/t", "H.org:443/t/:ref", "ref"),
            ("h.org", "h.org:443:ref", "ref"),
            ("h.org", "h.org:2fa", "2fa"), ("h.org", "h.org:custom:team", "custom:team"),
            ("h.org:8443", "h.org:8443:ref", "ref"),
            ("h.org", "h.org:8443:ref", nil), ("h.org", "h.org:8443/t:ref", nil), ("h.org:8443", "h.org:ref", nil),
            ("h.org", "h.org/t:ref", nil),
            ("kms", "kms:ViaService", nil), ("kms", "kms:sub", "sub"), ("dex", "dex:ref", "ref"),
        ] as [(String, String, String?)] {
            #expect(
                Issuer(url: "https://\(issuer)")?.claim(referencedBy: ConditionKey(key)) == claim, "\(issuer) \(key)")
        }
        for port in [":", ":0", ":080", ":+80", ":65536", ":1:2"] {
            #expect(Issuer(url: "https://h.org\(port)") == nil)
        }
    }

    @Test func `providers with different accounts or paths are distinct`() {
        let arn = Self.providers + "h.org/t/"
        #expect(Issuer.isProvider(arn, namedBy: Self.providers + "h.org/t"))
        for other in [
            Self.providers + "h.org/T", Self.providers + "h.org", "arn:aws:iam::999988887777:oidc-provider/h.org/t/",
        ] {
            #expect(!Issuer.isProvider(arn, namedBy: other))
        }
    }
}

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

    @Test(arguments: ["codeberg.org/api/actions", github])
    func `only Codeberg may be limited in other ways`(issuer: String) {
        let isAccepted = issuer != Self.github
        let principal = #"{"Federated":"\#(Self.providers)\#(issuer)"}"#
        let actor = #"{"StringEquals":{"\#(issuer):actor":"ann"}}"#
        let address = #"{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}"#
        for (principal, condition) in [(principal, actor), (principal, address), (#""*""#, actor)] {
            #expect((brokenRule(principal, condition) == nil) == isAccepted)
        }
        #expect(brokenRule(#""*""#, address) == .openToAllIssuers)
        #expect(brokenRule(principal, #"{"StringEquals":{"\#(issuer):aud":"a"}}"#) != nil)

        let target = #""Principal":\#(principal),"Action":"sts:AssumeRoleWithWebIdentity""#
        let others = #"{"StringNotLike":{"\#(issuer):sub":"repo:acme/*"}}"#
        let statements = #"{"Effect":"Allow",\#(target)},{"Effect":"Deny",\#(target),"Condition":\#(others)}"#
        let policy = try? Policy(#"{"Version":"2012-10-17","Statement":[\#(statements)]}"#, for: .trust)
        #expect((policy != nil) == isAccepted)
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

import Testing

@testable import Policies

struct TrustExposureTests {
    private static let token = "sts:AssumeRoleWithWebIdentity"
    private static let key = "sts:AssumeRole"
    private static let own = "id.example.org"
    private static let github = "token.actions.githubusercontent.com"

    private func statement(_ effect: String = "Allow", _ action: String, _ issuer: String?, _ condition: String = "")
        -> String
    {
        let principal =
            issuer.map { #"{"Federated":"arn:aws:iam::123456789012:oidc-provider/\#($0)"}"# } ?? #"{"AWS":"*"}"#
        return #"{"Effect":"\#(effect)","Action":"\#(action)","Principal":\#(principal),"Condition":{\#(condition)}}"#
    }

    private func exposure(_ statements: String...) throws -> TrustExposure? {
        try Policy(stored: Example.document(statements.joined(separator: ",")), for: .trust).trustExposure
    }

    @Test(arguments: [
        "", #""StringEquals":{"id.example.org:aud":"sts"}"#, #""StringLike":{"id.example.org:sub":"*"}"#,
        #""StringNotEquals":{"id.example.org:sub":"eve"}"#, #""StringEqualsIfExists":{"id.example.org:team":"a"}"#,
    ])
    func `a provider is open without a condition that selects subjects`(condition: String) throws {
        #expect(try exposure(statement("Allow", Self.token, Self.own, condition)) == .allSubjects(Self.own))
    }

    @Test func `a claim that selects subjects restricts a provider, even in a Deny`() throws {
        #expect(
            try exposure(statement("Allow", Self.token, Self.own, #""StringLike":{"id.example.org:team":"a*"}"#)) == nil
        )
        let open = statement("Allow", Self.token, Self.own)
        #expect(
            try exposure(
                open, statement("Deny", Self.token, Self.own, #""StringNotEquals":{"id.example.org:sub":"app"}"#))
                == nil)
        #expect(
            try exposure(open, statement("Deny", Self.token, Self.own, #""StringEquals":{"id.example.org:sub":"eve"}"#))
                != nil)
    }

    @Test func `a public issuer needs a condition that names an owner`() throws {
        func condition(_ subject: String) -> String { #""StringLike":{"\#(Self.github):sub":"\#(subject)"}"# }
        #expect(try exposure(statement("Allow", Self.token, Self.github, condition("repo:acme/*"))) == nil)
        let open = statement("Allow", Self.token, Self.github, condition("repo:acme*"))
        #expect(
            try exposure(statement("Allow", Self.token, Self.own), open) == .publicIssuer(Self.github),
            "the worst exposure is reported")
    }

    @Test func `a wildcard principal admits all accounts or all issuers`() throws {
        #expect(try exposure(statement("Allow", Self.key, nil)) == .allAccounts)
        #expect(try exposure(statement("Allow", Self.token, nil)) == .allIssuers)
        #expect(
            try exposure(statement("Allow", Self.key, nil, #""StringEquals":{"aws:PrincipalAccount":"123456789012"}"#))
                == nil)
    }
}

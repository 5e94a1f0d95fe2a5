import Testing

@testable import Policies

@Suite("Trust policies for people who sign in")
struct SignInTrustTests {
    private func policy(_ issuer: String, _ condition: String) throws(PolicyError) -> Policy {
        try Policy(
            """
            {"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"sts:AssumeRoleWithWebIdentity",
            "Principal":{"Federated":"arn:aws:iam::123456789012:oidc-provider/\(issuer)"},"Condition":{\(condition)}}}
            """, for: .trust)
    }

    private let key = #""Bool":{"conclave:SignIn":"true"}"#

    @Test("only an Allow that requires conclave:SignIn enables sign-in")
    func optIn() throws {
        #expect(try policy("i.example", key).signInPolicy != nil)
        #expect(try policy("i.example", #""BoolIfExists":{"conclave:SignIn":"true"}"#).signInPolicy == nil)
        #expect(try policy("i.example", #""StringEquals":{"i.example:sub":"a"}"#).signInPolicy == nil)
    }

    @Test("conclave:SignIn alone leaves a role open, and is refused for a public issuer")
    func exposure() throws {
        #expect(try policy("i.example", key).trustExposure == .allSubjects("i.example"))
        #expect(throws: PolicyError.self) { try policy("accounts.google.com", key) }
    }

    @Test(
        "claims verified at sign-in pin the owner at a public issuer, but only with conclave:SignIn",
        arguments: [
            ("gitlab.com", "groups", "acme/payments"), ("gitlab.com", "email", "a@acme.example"),
            ("accounts.google.com", "domain", "acme.example"),
        ])
    func owners(issuer: String, claim: String, value: String) throws {
        let condition = #""ForAnyValue:StringEquals":{"\#(issuer):\#(claim)":"\#(value)"}"#
        #expect(try policy(issuer, "\(key),\(condition)").trustExposure == nil)
        #expect(throws: PolicyError.self) { try policy(issuer, condition) }
    }
}

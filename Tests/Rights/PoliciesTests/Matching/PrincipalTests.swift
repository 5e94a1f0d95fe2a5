import Testing

@testable import Policies

/// Tests which callers a principal matches, and how specifically (iam.md section 2.6).
struct PrincipalTests {
    private static func match(
        _ json: String, _ caller: Caller, element: String = "Principal", effect: String = "Deny",
        hasBoundary: Bool = false
    )
        throws -> PrincipalMatch?
    {
        let policy = try Policy(
            stored: Example.document(#"{"Effect":"\#(effect)","\#(element)":\#(json),"Action":"*","Resource":"*"}"#),
            for: .resource)
        let request = AccessRequest(caller: caller, action: Example.read, resource: Example.secret)
        guard
            case .applies(let match) = policy.statements[0].applicability(
                to: request, hasBoundary: hasBoundary, { _ in nil })
        else { return nil }
        return match
    }

    private static let federated = Caller.federatedUser(
        arn: "arn:aws:sts::123456789012:federated-user/x", userARN: "arn:aws:iam::123456789012:user/team/ann",
        userID: "AIDAANNANNANNANNANNAN")
    private static let service = Caller.service("secretsmanager.amazonaws.com")
    private static let web = Caller.webIdentity(provider: "arn:aws:iam::123456789012:oidc-provider/idp.example.org")

    static let rows: [(json: String, caller: Caller, match: PrincipalMatch?)] = [
        (#""*""#, Example.user, .everyone), (#""*""#, .anonymous, .everyone), (#"{"AWS":"*"}"#, service, .everyone),
        (#"{"AWS":"*"}"#, .anonymous, .everyone),
        // Accounts.
        (#"{"AWS":"123456789012"}"#, Example.user, .account),
        (#"{"AWS":"arn:aws:iam::123456789012:root"}"#, Example.session, .account),
        (#"{"AWS":"arn:aws:iam::123456789012:root"}"#, Example.root, .account),
        (#"{"AWS":"999988887777"}"#, Example.user, nil),
        (#"{"AWS":"123456789012"}"#, .anonymous, nil), (#"{"AWS":"123456789012"}"#, service, nil),
        // Users.
        (#"{"AWS":"arn:aws:iam::123456789012:user/team/ann"}"#, Example.user, .caller),
        (#"{"AWS":"arn:aws:iam::123456789012:user/team/Ann"}"#, Example.user, nil),
        (#"{"AWS":"arn:aws:iam::123456789012:user/ann"}"#, Example.user, nil),
        (#"{"AWS":"arn:aws:iam::123456789012:user/team/ann"}"#, federated, .sessionIssuer),
        (#"{"AWS":"arn:aws:sts::123456789012:federated-user/x"}"#, federated, .caller),
        (#"{"AWS":"arn:aws:sts::123456789012:federated-user/y"}"#, federated, nil),
        // Roles: session ARNs have no path, and role names are case-insensitive.
        (#"{"AWS":"arn:aws:iam::123456789012:role/Reader"}"#, Example.session, .sessionIssuer),
        (#"{"AWS":"arn:aws:iam::123456789012:role/some/path/reader"}"#, Example.session, .sessionIssuer),
        (#"{"AWS":"arn:aws:iam::999988887777:role/Reader"}"#, Example.session, nil),
        (#"{"AWS":"arn:aws-cn:iam::123456789012:role/Reader"}"#, Example.session, nil),
        (#"{"AWS":"arn:aws:iam::123456789012:role/Writer"}"#, Example.session, nil),
        (#"{"AWS":"arn:aws:iam::123456789012:user/Reader"}"#, Example.session, nil),
        (#"{"AWS":"arn:aws:sts::123456789012:assumed-role/Reader/s1"}"#, Example.session, .caller),
        (#"{"AWS":"arn:aws:sts::123456789012:assumed-role/Reader/s2"}"#, Example.session, nil),
        (
            #"{"AWS":"arn:aws:iam::123456789012:role/Reader"}"#,
            .identity(arn: "arn:aws:iam::123456789012:role/Reader", id: nil), .caller
        ),
        // No wildcards.
        (#"{"AWS":"arn:aws:iam::123456789012:user/*"}"#, Example.user, nil),
        (#"{"AWS":"arn:aws:iam::123456789012:role/*"}"#, Example.session, nil),
        // Unique ids, as stored.
        (#"{"AWS":"AIDAANNANNANNANNANNAN"}"#, Example.user, .caller),
        (#"{"AWS":"AIDAANNANNANNANNANNAN"}"#, federated, .sessionIssuer),
        (#"{"AWS":"AROAREADERREADERREADE"}"#, Example.session, .sessionIssuer),
        (#"{"AWS":"AROAGONEGONEGONEGONEG"}"#, Example.session, nil),
        (
            #"{"AWS":"AIDAANNANNANNANNANNAN"}"#,
            .identity(arn: "arn:aws:iam::123456789012:user/team/ann", id: "AIDANEWNEWNEWNEWNEWNE"), nil
        ),
        // Others.
        (#"{"Service":"secretsmanager.amazonaws.com"}"#, service, .caller),
        (#"{"Service":"ec2.amazonaws.com"}"#, service, nil),
        (#"{"Service":"arn:aws:iam::123456789012:user/team/ann"}"#, Example.user, nil),
        (#"{"Federated":"arn:aws:iam::123456789012:oidc-provider/idp.example.org"}"#, web, .caller),
        (#"{"Federated":"arn:aws:iam::123456789012:oidc-provider/idp.example.com"}"#, web, nil),
        (#"{"CanonicalUser":"arn:aws:iam::123456789012:user/team/ann"}"#, Example.user, nil),
        // The most specific match wins.
        (#"{"AWS":["123456789012","*","arn:aws:iam::123456789012:role/Reader"]}"#, Example.session, .everyone),
        (
            #"{"AWS":["123456789012","arn:aws:iam::123456789012:user/team/ann"],"Service":"ec2.amazonaws.com"}"#,
            Example.user, .caller
        ),
    ]

    @Test(arguments: rows.indices)
    func `a principal matches the expected callers`(_ number: Int) throws {
        let (json, caller, match) = Self.rows[number]
        #expect(try Self.match(json, caller) == match)
        #expect(try Self.match(json, caller, effect: "Allow") == match)
        // `NotPrincipal` matches all other callers. In a Deny it also matches every caller with a boundary.
        #expect(try Self.match(json, caller, element: "NotPrincipal") == (match == nil ? .everyone : nil))
        #expect(try Self.match(json, caller, element: "NotPrincipal", hasBoundary: true) == .everyone)
        #expect(
            try Self.match(json, caller, element: "NotPrincipal", effect: "Allow", hasBoundary: true)
                == (match == nil ? .everyone : nil))
    }

    @Test func `a statement without a principal matches nobody`() throws {
        for use in [PolicyUse.resource, .key, .trust] {
            let policy = try Policy(stored: Example.document(Example.statement()), for: use)
            #expect(
                !CallerPolicies.none.decide(Example.request(.anonymous), resourcePolicy: policy) { _ in nil }.isAllowed)
        }
    }

    @Test func `an Allow with NotPrincipal is refused`() {
        let document = Example.document(
            #"{"Effect":"Allow","NotPrincipal":{"AWS":"123456789012"},"Action":"*","Resource":"*"}"#)
        let error = #expect(throws: PolicyError.self) { try Policy(document, for: .resource) }
        #expect(error?.rule == .allowWithNotPrincipal)
    }

    @Test func `a policy lists the accounts of its principals`() throws {
        let principal =
            #"{"AWS":["123456789012","arn:aws:iam::999988887777:root","arn:aws:iam::111122223333:role/a/r","*"],"Service":"ec2.amazonaws.com"}"#
        let policy = try Policy(
            Example.document(
                Example.statement(principal: principal),
                #"{"Effect":"Deny","NotPrincipal":{"AWS":"arn:aws:sts::123456789012:assumed-role/r/s"},"Action":"*","Resource":"*"}"#
            ),
            for: .resource)
        #expect(policy.principalAccounts == ["123456789012", "999988887777", "111122223333"])
    }
}

import Testing

@testable import Policies

/// AWS's policy evaluation logic (iam.md section 4), with one row per rule.
struct DecisionTests {
    private typealias Row = (what: String, scene: PolicyScenario, caller: Caller, verdict: Verdict)
    private static let allow = PolicyScenario.allow
    private static let deny = PolicyScenario.deny
    private static let other = PolicyScenario.other
    private static let userARN = Example.user.arn
    private static let roleARN = "arn:aws:iam::123456789012:role/Reader"
    private static let sessionARN = Example.session.arn

    private static let sameAccount: [Row] = [
        ("nothing allows", PolicyScenario(), Example.user, .noAllow(.identity)),
        ("the user's policy allows", PolicyScenario(identity: [allow]), Example.user, .allowed(.identity)),
        (
            "the user's policy covers another action", PolicyScenario(identity: [other]), Example.user,
            .noAllow(.identity)
        ),
        (
            "the user's policy allows and denies", PolicyScenario(identity: [allow, deny]), Example.user,
            .denied(.identity)
        ),
        (
            "the secret's policy allows the user", PolicyScenario(resource: [PolicyScenario.to(userARN)]), Example.user,
            .allowed(.resource)
        ),
        (
            "the secret's policy allows the role", PolicyScenario(resource: [PolicyScenario.to(roleARN)]),
            Example.session, .allowed(.resource)
        ),
        (
            "the secret's policy allows everybody", PolicyScenario(resource: [PolicyScenario.to("*")]), Example.user,
            .allowed(.resource)
        ),
        (
            "account grant without an identity policy", PolicyScenario(resource: [PolicyScenario.to(Example.account)]),
            Example.user, .noAllow(.identity)
        ),
        (
            "account grant and identity policy",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to(Example.account)]), Example.user,
            .allowed(.identity)
        ),
        (
            "grants to the account and the user",
            PolicyScenario(resource: [PolicyScenario.to(Example.account), PolicyScenario.to(userARN)]), Example.user,
            .allowed(.resource)
        ),
        (
            "grants to the user and the account",
            PolicyScenario(resource: [PolicyScenario.to(userARN), PolicyScenario.to(Example.account)]), Example.user,
            .allowed(.resource)
        ),
        (
            "grant to another principal", PolicyScenario(resource: [PolicyScenario.to(Example.foreignUser.arn)]),
            Example.user, .noAllow(.identity)
        ),
        (
            "the user's policy denies what the secret's allows",
            PolicyScenario(identity: [deny], resource: [PolicyScenario.to(userARN)]), Example.user,
            .denied(.identity)
        ),
        (
            "the secret's policy denies everybody",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to("*", "Deny")]), Example.user,
            .denied(.resource)
        ),
        (
            "Deny for the account",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to(Example.account, "Deny")]), Example.session,
            .denied(.resource)
        ),
        (
            "Deny for the role", PolicyScenario(identity: [allow], resource: [PolicyScenario.to(roleARN, "Deny")]),
            Example.session, .denied(.resource)
        ),
        (
            "Deny for another principal",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to(userARN, "Deny")]), Example.session,
            .allowed(.identity)
        ),
    ]

    private static let otherAccount: [Row] = [
        (
            "only the caller's account allows", PolicyScenario(identity: [allow]), Example.foreignUser,
            .noAllow(.resource)
        ),
        (
            "only the secret's policy allows", PolicyScenario(resource: [PolicyScenario.to(Example.foreignUser.arn)]),
            Example.foreignUser, .noAllow(.identity)
        ),
        (
            "both allow", PolicyScenario(identity: [allow], resource: [PolicyScenario.to(Example.foreignUser.arn)]),
            Example.foreignUser, .allowed(.identity)
        ),
        (
            "both allow, via an account grant",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to(Example.otherAccount)]), Example.foreignUser,
            .allowed(.identity)
        ),
        (
            "public grant and identity policy", PolicyScenario(identity: [allow], resource: [PolicyScenario.to("*")]),
            Example.foreignUser,
            .allowed(.identity)
        ),
        (
            "public grant without an identity policy", PolicyScenario(resource: [PolicyScenario.to("*")]),
            Example.foreignUser, .noAllow(.identity)
        ),
        (
            "the boundary does not allow",
            PolicyScenario(
                identity: [allow], resource: [PolicyScenario.to(Example.foreignUser.arn)], boundary: [other]),
            Example.foreignUser,
            .noAllow(.permissionsBoundary)
        ),
        (
            "the session does not allow",
            PolicyScenario(
                identity: [allow], resource: [PolicyScenario.to(Example.foreignSession.arn)], session: [other]),
            Example.foreignSession,
            .noAllow(.session)
        ),
        (
            "the caller's policy denies", PolicyScenario(identity: [allow, deny], resource: [PolicyScenario.to("*")]),
            Example.foreignUser, .denied(.identity)
        ),
    ]

    private static let limits: [Row] = [
        (
            "the boundary allows, too", PolicyScenario(identity: [allow], boundary: [allow]), Example.user,
            .allowed(.identity)
        ),
        ("the boundary alone grants nothing", PolicyScenario(boundary: [allow]), Example.user, .noAllow(.identity)),
        (
            "the boundary does not allow", PolicyScenario(identity: [allow], boundary: [other]), Example.user,
            .noAllow(.permissionsBoundary)
        ),
        (
            "the boundary denies", PolicyScenario(identity: [allow], boundary: [allow, deny]), Example.user,
            .denied(.permissionsBoundary)
        ),
        (
            "a user grant bypasses the boundary",
            PolicyScenario(resource: [PolicyScenario.to(userARN)], boundary: [other]), Example.user, .allowed(.resource)
        ),
        (
            "a public grant bypasses the boundary",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to("*")], boundary: [other]), Example.user,
            .allowed(.resource)
        ),
        (
            "a session grant bypasses the boundary",
            PolicyScenario(resource: [PolicyScenario.to(sessionARN)], boundary: [other]), Example.session,
            .allowed(.resource)
        ),
        (
            "the boundary limits a role grant",
            PolicyScenario(resource: [PolicyScenario.to(roleARN)], boundary: [other]), Example.session,
            .noAllow(.permissionsBoundary)
        ),
        (
            "a boundary's Deny always applies",
            PolicyScenario(resource: [PolicyScenario.to(userARN)], boundary: [deny]), Example.user,
            .denied(.permissionsBoundary)
        ),
        (
            "the session allows, too", PolicyScenario(identity: [allow], session: [allow]), Example.session,
            .allowed(.identity)
        ),
        ("the session alone grants nothing", PolicyScenario(session: [allow]), Example.session, .noAllow(.identity)),
        (
            "the session does not allow", PolicyScenario(identity: [allow], session: [other]), Example.session,
            .noAllow(.session)
        ),
        (
            "the session denies", PolicyScenario(identity: [allow], session: [allow, deny]), Example.session,
            .denied(.session)
        ),
        (
            "a session grant bypasses the session policy",
            PolicyScenario(resource: [PolicyScenario.to(sessionARN)], session: [other]), Example.session,
            .allowed(.resource)
        ),
        (
            "the session policy limits a role grant",
            PolicyScenario(resource: [PolicyScenario.to(roleARN)], session: [other]), Example.session,
            .noAllow(.session)
        ),
        (
            "the session policy limits a public grant",
            PolicyScenario(resource: [PolicyScenario.to("*")], session: [other]), Example.session, .noAllow(.session)
        ),
    ]

    private static let others: [Row] = [
        ("the root may do everything in its account", PolicyScenario(), Example.root, .allowedToRoot),
        (
            "the secret's policy can deny the root",
            PolicyScenario(resource: [PolicyScenario.to(Example.account, "Deny")]), Example.root, .denied(.resource)
        ),
        (
            "the root has no access to another account", PolicyScenario(), .root(of: Example.otherAccount),
            .noAllow(.resource)
        ),
        (
            "a foreign root with an account grant", PolicyScenario(resource: [PolicyScenario.to(Example.otherAccount)]),
            .root(of: Example.otherAccount), .allowed(.resource)
        ),
        (
            "an account grant excludes services", PolicyScenario(resource: [PolicyScenario.to(Example.account)]),
            .service("a.amazonaws.com"), .noAllow(.resource)
        ),
        (
            "a grant to the service suffices",
            PolicyScenario(resource: [Example.statement(principal: #"{"Service":"a.amazonaws.com"}"#)]),
            .service("a.amazonaws.com"),
            .allowed(.resource)
        ),
        (
            "an account grant excludes anonymous callers",
            PolicyScenario(identity: [allow], resource: [PolicyScenario.to(Example.account)]), .anonymous,
            .noAllow(.resource)
        ),
        (
            "a public grant includes anonymous callers", PolicyScenario(resource: [PolicyScenario.to("*")]), .anonymous,
            .allowed(.resource)
        ),
        (
            "a public Deny includes anonymous callers",
            PolicyScenario(resource: [PolicyScenario.to("*"), PolicyScenario.to("*", "Deny")]), .anonymous,
            .denied(.resource)
        ),
    ]

    private static let rows = sameAccount + otherAccount + limits + others

    @Test(arguments: rows.indices)
    func `policies are evaluated as on AWS`(_ number: Int) throws {
        let (what, scene, caller, verdict) = Self.rows[number]
        #expect(Verdict(try scene.decide(Example.request(caller))) == verdict, "\(what)")
    }

    /// A key policy or a role's trust policy decides whether the account's identity policies apply.
    @Test(arguments: [PolicyUse.trust, .key])
    func `identity policies apply only if the key or trust policy delegates to the account`(_ use: PolicyUse) throws {
        let rows: [Row] = [
            (
                "no grant",
                PolicyScenario(identity: [Self.allow], resource: [PolicyScenario.to(Example.foreignUser.arn)]),
                Example.user, .noAllow(.resource)
            ),
            (
                "account grant and identity policy",
                PolicyScenario(identity: [Self.allow], resource: [PolicyScenario.to(Example.account)]), Example.user,
                .allowed(.identity)
            ),
            (
                "account grant without an identity policy",
                PolicyScenario(resource: [PolicyScenario.to(Example.account)]), Example.user, .noAllow(.identity)
            ),
            (
                "grant to the caller", PolicyScenario(resource: [PolicyScenario.to(Self.userARN)]), Example.user,
                .allowed(.resource)
            ),
            (
                "grant to the caller's role", PolicyScenario(resource: [PolicyScenario.to(Self.roleARN)]),
                Example.session, .allowed(.resource)
            ),
            (
                "the root needs a grant, too", PolicyScenario(resource: [PolicyScenario.to(Self.userARN)]),
                Example.root, .noAllow(.resource)
            ),
            (
                "an account grant covers the root", PolicyScenario(resource: [PolicyScenario.to(Example.account)]),
                Example.root, .allowed(.resource)
            ),
            (
                "cross-account grant alone", PolicyScenario(resource: [PolicyScenario.to(Example.foreignUser.arn)]),
                Example.foreignUser, .noAllow(.identity)
            ),
            (
                "cross-account, both allow",
                PolicyScenario(identity: [Self.allow], resource: [PolicyScenario.to(Example.foreignUser.arn)]),
                Example.foreignUser, .allowed(.identity)
            ),
            (
                "cross-account, no grant",
                PolicyScenario(identity: [Self.allow], resource: [PolicyScenario.to(Self.userARN)]),
                Example.foreignUser, .noAllow(.resource)
            ),
        ]
        let role = Example.resource("arn:aws:iam::123456789012:role/Target")
        for var row in rows {
            row.scene.use = use
            let request = Example.request(row.caller, Action("sts:AssumeRole"), on: role)
            #expect(Verdict(try row.scene.decide(request)) == row.verdict, "\(row.what)")
        }
    }

    @Test func `a web identity assumes a role by the trust policy alone`() throws {
        let provider = "arn:aws:iam::123456789012:oidc-provider/idp.example.org"
        let trust = try Policy(
            Example.document(
                #"{"Effect":"Allow","Principal":{"Federated":"\#(provider)"},"Action":"sts:AssumeRoleWithWebIdentity","#
                    + #""Condition":{"StringEquals":{"idp.example.org:sub":"system:serviceaccount:shop:api"}}}"#),
            for: .trust)
        let request = AccessRequest(
            caller: .webIdentity(provider: provider), action: Action("sts:AssumeRoleWithWebIdentity"),
            resource: Example.resource("arn:aws:iam::123456789012:role/api"))
        for (subject, isAllowed) in [
            ("system:serviceaccount:shop:api", true), ("system:serviceaccount:shop:other", false),
        ] {
            let values = context(["idp.example.org:sub": .text(subject)])
            #expect(CallerPolicies.none.decide(request, resourcePolicy: trust, context: values).isAllowed == isAllowed)
        }
    }

    @Test func `GetCallerIdentity is always allowed`() throws {
        let scene = PolicyScenario(identity: [Self.deny], boundary: [Self.deny])
        let request = Example.request(Example.user, Action("sts:GetCallerIdentity"), on: .any(in: Example.account))
        #expect(Verdict(try scene.decide(request)) == .allowedToAll)
    }

    @Test func `a federated user without a session policy has only the permissions granted to the session itself`()
        throws
    {
        let caller = Caller.federatedUser(
            arn: "arn:aws:sts::123456789012:federated-user/x", userARN: Self.userARN, userID: nil)
        #expect(
            Verdict(try PolicyScenario(identity: [Self.allow], session: []).decide(Example.request(caller)))
                == .noAllow(.session))
        #expect(
            Verdict(
                try PolicyScenario(resource: [PolicyScenario.to(Self.userARN)], session: []).decide(
                    Example.request(caller))) == .noAllow(.session))
        #expect(
            Verdict(
                try PolicyScenario(resource: [PolicyScenario.to(caller.arn)], session: []).decide(
                    Example.request(caller))) == .allowed(.resource))
    }
}

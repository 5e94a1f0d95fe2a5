import Testing

@testable import Identities
@testable import Policies

@Suite("Grants to teams and people")
struct AccessGrantTests {
    private static let account = "123456789012"
    private static let roleID = "AROAAAAAAAAAAAAAAAAAA"

    private func grant(_ team: String, _ right: SecretGrant.Access = .read, _ pattern: String) throws -> AccessGrant {
        AccessGrant(
            id: team + pattern, issuer: "i", grantee: .team(team), right: right, pattern: try SecretPattern(pattern))
    }

    private func identities(_ grants: [AccessGrant]) throws -> AccountIdentities {
        var identities = AccountIdentities(account: Self.account, partition: "aws")
        for grant in grants { _ = try identities.putGrant(grant, roleID: Self.roleID, at: 0) }
        return identities
    }

    private func person(_ teams: String..., issuer: String = "i") -> PersonIdentity {
        PersonIdentity(issuer: issuer, subject: "s", email: nil, teams: teams)
    }

    private func decide(_ grants: PersonGrants?, _ action: String, _ secret: String, at seconds: Int64 = 0) throws
        -> Bool
    {
        let arn = "arn:aws:secretsmanager:r:\(Self.account):secret:\(secret)-AbCdEf"
        let resource = try #require(
            ResourceName(arn: action.hasPrefix("kms") ? "arn:aws:kms:r:\(Self.account):key/k" : arn))
        let caller = Caller.roleSession(arn: "arn:aws:sts::\(Self.account):assumed-role/r/s", roleID: Self.roleID)
        let values: [ConditionKey: ContextValue] = [
            .known(.currentTime): .time(millisecondsSince1970: seconds * 1_000),
            ConditionKey("kms:ViaService"): .text("secretsmanager.r.amazonaws.com"),
            ConditionKey("kms:EncryptionContext:SecretARN"): .text(arn),
        ]
        let request = AccessRequest(caller: caller, action: Action(action), resource: resource)
        return grants?.policies.decide(request) { values[$0] }.isAllowed ?? false
    }

    @Test(
        "a pattern contains another only if it matches all of its names",
        arguments: [
            ("a/*", "a/b", true), ("a/*", "a/b/*", true), ("a/*", "a*", false), ("a/?", "a/*", false),
            ("a/b", "a/?", false), ("*/b", "a/*/b", true), ("*", "ssm:/a", false), ("ssm:a/*", "ssm:/a/b", true),
            ("${aws:userid}/*", "a/b", false), ("a*b", "a*", false),
        ])
    func containment(outer: String, inner: String, expected: Bool) throws {
        #expect(try SecretPattern(outer).contains(SecretPattern(inner)) == expected)
    }

    @Test("a team is the same bytes at the same issuer")
    func teams() throws {
        let identities = try identities([grant("caf\u{E9}", .read, "a")])
        let people = [person("caf\u{E9}"), person("cafe\u{301}"), person("caf\u{E9}", issuer: "j")]
        #expect(people.map { identities.hasGrant(for: $0, at: 0) } == [true, false, false])
    }

    @Test("the ends of a grant and of an approval are decided for each call, without any clean-up")
    func ends() throws {
        var temporary = try grant("t", .read, "a")
        temporary.expiresAt = 100
        var onRequest = try grant("t", .read, "b/*")
        onRequest.approval = AccessGrant.ApprovalTerms(approvers: "u", maxSeconds: 60, rotatesAfter: false)
        let approval = ApprovedAccess(
            requestID: "r", grantID: onRequest.id, right: .read, pattern: "b/1", expiresAt: 100)
        let grants = try identities([temporary, onRequest]).grants(
            of: person("t"), approvals: [approval], inRole: Self.roleID)
        for action in ["secretsmanager:GetSecretValue", "kms:Decrypt"] {
            #expect(try ["a", "b/1", "b/2"].map { try decide(grants, action, $0, at: 99) } == [true, true, false])
            #expect(try ["a", "b/1"].map { try decide(grants, action, $0, at: 100) } == [false, false])
        }
    }

    @Test("a person with all grants of a full account stays within the step budget")
    func fullAccount() throws {
        var identities = try identities((0..<Quota.grants.max).map { try grant("t", .read, "app-\($0)/*") })
        let grants = identities.grants(of: person("t"), approvals: [], inRole: Self.roleID)
        for action in ["secretsmanager:GetSecretValue", "kms:Decrypt"] {
            #expect(
                try ["app-0/a", "app-9999/a", "app/a"].map { try decide(grants, action, $0) } == [true, true, false])
        }
        #expect(throws: Quota.grants.exceededError) {
            try identities.putGrant(try grant("t", .read, "more"), roleID: Self.roleID, at: 0)
        }
        #expect(identities.allGrants.count == 10_000)
        #expect(try identities.putGrant(try grant("t", .read, "app-0/*"), roleID: Self.roleID, at: 0).previous != nil)
    }

    @Test(
        "a grant allows reading a path only if its pattern covers everything below",
        arguments: [
            ("/prod/*", ["/prod", "/prod/", "/prod/a", "/prod/a/"]), ("/prod?/*", []), ("/prod/*/*", ["/prod/a/"]),
            ("/*/*", ["/prod/", "/prod/a", "/prod/a/"]), ("/*/a/*", ["/prod/a", "/prod/a/"]), ("/prod", []),
            ("/pro?", []), ("/prod?", []), ("/prod//*", []), ("//*", []), ("/prod/?*", ["/prod/a", "/prod/a/"]),
            ("/prod/${aws:PrincipalTag/empty}/*", []), ("/prod/${aws:userid}/*", ["/prod/a", "/prod/a/"]),
        ] as [(String, [String])])
    func parameterPaths(pattern: String, expected: [String]) throws {
        let grants = try #require(
            try identities([grant("t", .read, "ssm:" + pattern)]).grants(
                of: person("t"), approvals: [], inRole: Self.roleID))
        let caller = Caller.roleSession(arn: "arn:aws:sts::\(Self.account):assumed-role/r/s", roleID: Self.roleID)
        let values: [ConditionKey: ContextValue] = [.known(.userID): .text("a"), .principalTag("empty"): .text("")]
        var allowed: [String] = []
        for path in ["/", "/prod", "/prod/", "/prod/a", "/prod/a/"] {
            let arn = "arn:aws:ssm:r:\(Self.account):parameter\(path)"
            let name =
                path.hasSuffix("/")
                ? ResourceName(arn: String(arn.dropLast()), optionalSuffix: "/") : ResourceName(arn: arn)
            let request = AccessRequest(
                caller: caller, action: Action("ssm:GetParametersByPath"), resource: try #require(name))
            if grants.policies.decide(request, context: { values[$0] }).isAllowed { allowed.append(path) }
        }
        #expect(allowed == expected)
    }

    @Test("admin lasts until the end of the last grant or approval of it that counts")
    func adminExpiry() throws {
        var temporary = try grant("temporary", .admin, "*")
        temporary.expiresAt = 100
        var permanent = try grant("mfa", .admin, "*")
        permanent.requiresSecondFactor = true
        var onRequest = try grant("asks", .admin, "*")
        onRequest.approval = AccessGrant.ApprovalTerms(approvers: "u", maxSeconds: 900, rotatesAfter: false)
        let approvals = [
            ApprovedAccess(requestID: "1", grantID: onRequest.id, right: .admin, pattern: "*", expiresAt: 200),
            ApprovedAccess(requestID: "2", grantID: onRequest.id, right: .read, pattern: "a", expiresAt: 300),
        ]
        let identities = try identities([temporary, permanent, onRequest])
        let expiries = [([], false), (approvals, false), (approvals, true)].map { approvals, hasSecondFactor in
            identities.grants(of: person("temporary", "mfa", "asks"), approvals: approvals, inRole: Self.roleID)?
                .adminExpiry(hasSecondFactor: hasSecondFactor)
        }
        #expect(expiries == [100, 200, nil])
    }

    @Test("the row of a grant is fixed")
    func format() throws {
        var stored = try grant("t", .write, "a/*")
        stored.expiresAt = 5
        stored.approval = AccessGrant.ApprovalTerms(approvers: "u", maxSeconds: 60, rotatesAfter: true)
        var identities = try identities([stored])
        let row = try #require(identities.takeChanges().last)
        #expect(row.key == [10] + Array("9d08666f27259a7eb99afc81832ea322ffd4fdc058258a09ca20c03e794466a2".utf8))
        #expect(
            String(decoding: row.content ?? [], as: UTF8.self) == """
                {"approval":{"approvers":"u","maxSeconds":60,"rotatesAfter":true},"expiresAt":5,\
                "grantee":{"kind":"team","name":"t"},"id":"ta/*","issuer":"i","pattern":"a/*",\
                "requiresSecondFactor":false,"right":"write"}
                """)
    }
}

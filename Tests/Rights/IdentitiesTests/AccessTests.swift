import Policies
import Testing

@testable import Identities

/// Tests the lookups that the authorizer makes.
struct AccessTests {
    private static let resource = "arn:aws:secretsmanager:eu-north-1:123456789012:secret:db-AbC123"

    private func canRead(_ policies: CallerPolicies?, _ arn: String) throws -> Bool {
        let request = AccessRequest(
            caller: .identity(arn: arn, id: nil), action: Action("secretsmanager:GetSecretValue"),
            resource: try #require(ResourceName(arn: Self.resource)))
        return try #require(policies).decide(request) { _ in nil }.isAllowed
    }

    @Test("a policy ARN resolves to its stored spelling, in any letter case") func spelling() throws {
        var fixture = AccountFixture()
        let policyARN = try fixture.policy("Guard")
        for spelling in [policyARN.lowercased(), "arn" + policyARN.dropFirst(3).uppercased()] {
            #expect(fixture.iam.resourceAttributes(of: spelling).arn == policyARN)
        }
        #expect(
            fixture.iam.canonicalARN(policy: "arn:aws:iam::aws:policy/administratoraccess")
                == "arn:aws:iam::aws:policy/AdministratorAccess")
        #expect(
            fixture.iam.canonicalARN(policy: policyARN + "x") == nil
                && fixture.iam.canonicalARN(policy: "policy") == nil)
    }

    @Test("a user has its own policies and those of its groups, within its boundary") func policiesOfAUser() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann").identity
        try fixture.group("ops")
        let read = try fixture.policy("read")
        func canRead(_ fixture: AccountFixture) throws -> Bool {
            try self.canRead(fixture.iam.policies(ofUser: ann.id), ann.arn)
        }
        #expect(try !canRead(fixture))
        try fixture.iam.attachPolicy(read, to: .group("ops"))
        #expect(try !canRead(fixture))
        try fixture.iam.addUser("ann", toGroup: "ops")
        #expect(try canRead(fixture))
        let before = fixture
        try fixture.iam.setBoundary(
            try fixture.policy("limit", Example.allowRead.replacing("secretsmanager", with: "sts")), ofUser: "ann")
        #expect(try !canRead(fixture))
        try fixture.iam.setBoundary(nil, ofUser: "ann")
        #expect(try canRead(fixture))
        _ = try fixture.iam.createPolicyVersion(read, document: Example.denyAll, asDefault: true, at: 0)
        #expect(try !canRead(fixture))
        try fixture.iam.setDefaultPolicyVersion("v1", of: read)
        #expect(try canRead(fixture))
        try fixture.iam.putInlinePolicy("no", Example.denyAll, on: .user("ann"))
        #expect(try !canRead(fixture))
        // An earlier copy of the state is unaffected.
        #expect(try canRead(before))
    }

    @Test func policiesOfARole() throws {
        var fixture = AccountFixture()
        let app = try fixture.role("app", tags: [IAMTag(key: "k", value: "v")]).identity
        try fixture.iam.putInlinePolicy("read", Example.allowRead, on: .role("app"))
        #expect(try canRead(fixture.iam.policies(ofRole: app.id), app.arn))
        #expect(fixture.iam.tags(ofPrincipal: app.id) == [IAMTag(key: "k", value: "v")])
        #expect(fixture.iam.roleAndTrustPolicy(ofRole: "APP")?.role.identity == app)
        try fixture.iam.deleteInlinePolicy("read", on: .role("app"))
        try fixture.iam.deleteRole("app")
        // A new role with the same name is a different principal.
        try fixture.role("app")
        #expect(fixture.iam.policies(ofRole: app.id) == nil)
        #expect(fixture.iam.policies(ofUser: app.id) == nil)
        #expect(fixture.iam.tags(ofPrincipal: app.id).isEmpty)
    }

    @Test("a principal's policy set is cached until the relevant identities change") func policiesAreCached() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann").identity.id
        let first = try #require(fixture.iam.policies(ofUser: ann)).identity
        #expect(fixture.iam.policies(ofUser: ann)?.identity === first)
        try fixture.profile("web")
        #expect(fixture.iam.policies(ofUser: ann)?.identity === first)
        try fixture.user("bea")
        #expect(fixture.iam.policies(ofUser: ann)?.identity !== first)
    }

    @Test("a principal with a damaged policy has no permissions") func damagedDocuments() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann").identity.id
        let app = try fixture.role("app").identity.id
        for var user in fixture.iam.users.all {
            user.inlinePolicies = [InlinePolicy(name: "x", document: PolicyDocument("{"))]
            fixture.iam.put(user)
        }
        for var role in fixture.iam.roles.all {
            role.trustPolicy = PolicyDocument("{")
            role.boundary = "ANPAGONE"
            fixture.iam.put(role)
        }
        #expect(fixture.iam.policies(ofUser: ann) == nil)
        #expect(fixture.iam.policies(ofRole: app) == nil)
        #expect(fixture.iam.roleAndTrustPolicy(ofRole: "app") == nil)
    }
    @Test("a user whose group is missing has no permissions, and salvage disables it") func missingGroup() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann").identity
        let bob = try fixture.user("bob").identity
        var user = try #require(fixture.iam.users[id: ann.id])
        user.groups = ["AGPAGONE"]
        fixture.iam.put(user)
        #expect(fixture.iam.policies(ofUser: ann.id) == nil)
        #expect(fixture.iam.disableIncompleteIdentities() == [ann.arn])
        #expect(
            [ann, bob].map { fixture.iam.users[id: $0.id]?.inlinePolicies.map(\.name) } == [["DisabledBySalvage"], []])
        #expect(fixture.iam.disableIncompleteIdentities() == [])
    }

    @Test("session policies can be customer-managed or AWS-managed") func policiesOfSessions() throws {
        var fixture = AccountFixture()
        let own = try fixture.policy("read")
        #expect(fixture.iam.policy(ofARN: own) != nil)
        #expect(fixture.iam.policy(ofARN: "arn:aws:iam::aws:policy/AdministratorAccess") != nil)
        for arn in [Example.arn("policy/gone"), "read", "arn:aws:iam::999999999999:policy/read"] {
            #expect(fixture.iam.policy(ofARN: arn) == nil)
        }
    }
}

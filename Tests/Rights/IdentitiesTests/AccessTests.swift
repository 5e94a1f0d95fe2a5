import Policies
import Testing

@testable import Identities

/// What the authorizer asks.
struct AccessTests {
    private static let resource = "arn:aws:secretsmanager:eu-north-1:123456789012:secret:db-AbC123"

    private func mayRead(_ policies: CallerPolicies?, _ arn: String) throws -> Bool {
        let request = AccessRequest(
            caller: .identity(arn: arn, id: nil), action: Action("secretsmanager:GetSecretValue"),
            resource: try #require(ResourceName(arn: Self.resource)))
        return try #require(policies).decide(request) { _ in nil }.isAllowed
    }

    @Test("a policy is decided about by its own name, however the caller writes it") func spelling() throws {
        var office = Office()
        let guardian = try office.policy("Guard")
        for spelling in [guardian.lowercased(), "arn" + guardian.dropFirst(3).uppercased()] {
            #expect(office.iam.facts(of: spelling).arn == guardian)
        }
        #expect(office.iam.spelled(policy: "arn:aws:iam::aws:policy/administratoraccess") == "arn:aws:iam::aws:policy/AdministratorAccess")
        #expect(office.iam.spelled(policy: guardian + "x") == nil && office.iam.spelled(policy: "policy") == nil)
    }

    @Test("a user has its own policies and those of its groups, within its boundary") func policiesOfAUser() throws {
        var office = Office()
        let ann = try office.user("ann").identity
        try office.group("ops")
        let read = try office.policy("read")
        func mayRead(_ office: Office) throws -> Bool { try self.mayRead(office.iam.policies(ofUser: ann.id), ann.arn) }
        #expect(try !mayRead(office))
        try office.iam.attachPolicy(read, to: .group("ops"))
        #expect(try !mayRead(office))
        try office.iam.addUser("ann", toGroup: "ops")
        #expect(try mayRead(office))
        let before = office
        try office.iam.setBoundary(try office.policy("limit", Example.allowRead.replacing("secretsmanager", with: "sts")), ofUser: "ann")
        #expect(try !mayRead(office))
        try office.iam.setBoundary(nil, ofUser: "ann")
        #expect(try mayRead(office))
        _ = try office.iam.createPolicyVersion(read, document: Example.denyAll, asDefault: true, at: 0)
        #expect(try !mayRead(office))
        try office.iam.setDefaultPolicyVersion("v1", of: read)
        #expect(try mayRead(office))
        try office.iam.putInlinePolicy("no", Example.denyAll, on: .user("ann"))
        #expect(try !mayRead(office))
        // An older state stays as it was.
        #expect(try mayRead(before))
    }

    @Test func policiesOfARole() throws {
        var office = Office()
        let app = try office.role("app", tags: [Tag(key: "k", value: "v")]).identity
        try office.iam.putInlinePolicy("read", Example.allowRead, on: .role("app"))
        #expect(try mayRead(office.iam.policies(ofRole: app.id), app.arn))
        #expect(office.iam.tags(ofPrincipal: app.id) == [Tag(key: "k", value: "v")])
        #expect(office.iam.trust(ofRole: "APP")?.role.identity == app)
        try office.iam.deleteInlinePolicy("read", on: .role("app"))
        try office.iam.deleteRole("app")
        // A new role of the old name is another one.
        try office.role("app")
        #expect(office.iam.policies(ofRole: app.id) == nil)
        #expect(office.iam.policies(ofUser: app.id) == nil)
        #expect(office.iam.tags(ofPrincipal: app.id).isEmpty)
    }

    @Test("policies are put together once for a state of the account") func policiesAreKept() throws {
        var office = Office()
        let ann = try office.user("ann").identity.id
        let first = try #require(office.iam.policies(ofUser: ann)).identity
        #expect(office.iam.policies(ofUser: ann)?.identity === first)
        try office.profile("web")
        #expect(office.iam.policies(ofUser: ann)?.identity === first)
        try office.user("bea")
        #expect(office.iam.policies(ofUser: ann)?.identity !== first)
    }

    @Test("whoever has a damaged document may do nothing") func damagedDocuments() throws {
        var office = Office()
        let (ann, app) = (try office.user("ann").identity.id, try office.role("app").identity.id)
        for var user in office.iam.users.all {
            user.inlinePolicies = [InlinePolicy(name: "x", document: PolicyDocument("{"))]
            office.iam.put(user)
        }
        for var role in office.iam.roles.all {
            role.trustPolicy = PolicyDocument("{")
            role.boundary = "ANPAGONE"
            office.iam.put(role)
        }
        #expect(office.iam.policies(ofUser: ann) == nil)
        #expect(office.iam.policies(ofRole: app) == nil)
        #expect(office.iam.trust(ofRole: "app") == nil)
    }
    @Test("a user whose group is missing may do nothing, and a salvage disables it") func missingGroup() throws {
        var office = Office()
        let (ann, bob) = (try office.user("ann").identity, try office.user("bob").identity)
        var user = try #require(office.iam.users[id: ann.id])
        user.groups = ["AGPAGONE"]
        office.iam.put(user)
        #expect(office.iam.policies(ofUser: ann.id) == nil)
        #expect(office.iam.disableIncompleteIdentities() == [ann.arn])
        #expect([ann, bob].map { office.iam.users[id: $0.id]?.inlinePolicies.map(\.name) } == [["DisabledBySalvage"], []])
        #expect(office.iam.disableIncompleteIdentities() == [])
    }

    @Test("a session can be narrowed down to a managed policy, also to one of AWS's") func policiesOfSessions() throws {
        var office = Office()
        let own = try office.policy("read")
        #expect(office.iam.policy(ofARN: own) != nil)
        #expect(office.iam.policy(ofARN: "arn:aws:iam::aws:policy/AdministratorAccess") != nil)
        for arn in [Example.arn("policy/gone"), "read", "arn:aws:iam::999999999999:policy/read"] { #expect(office.iam.policy(ofARN: arn) == nil) }
    }
}

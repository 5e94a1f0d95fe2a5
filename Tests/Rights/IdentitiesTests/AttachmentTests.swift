import Testing

@testable import Identities

struct AttachmentTests {
    static let holders: [PolicyHolder] = [.user("x"), .group("x"), .role("x")]

    private static func makeFixture() throws -> AccountFixture {
        var fixture = AccountFixture()
        try fixture.user("x")
        try fixture.group("x")
        try fixture.role("x")
        return fixture
    }

    @Test(arguments: holders) func attachmentLifecycle(_ holder: PolicyHolder) throws {
        var fixture = try Self.makeFixture()
        let b = try fixture.policy("b")
        let a = try fixture.policy("a", path: "/p/")
        try fixture.iam.attachPolicy(b, to: holder)
        try fixture.iam.attachPolicy(b, to: holder)
        try fixture.iam.attachPolicy(a, to: holder)
        #expect(try fixture.iam.policy(b).attachmentCount == 1)
        #expect(
            try paginate(by: 1) { try fixture.iam.attachedPolicies(of: holder, $0) }.all == [
                .init(name: "a", arn: a), .init(name: "b", arn: b),
            ])
        #expect(try fixture.iam.attachedPolicies(of: holder, .whole, pathPrefix: "/p/").elements.map(\.name) == ["a"])
        #expect(throws: IdentityFailure.conflict("Cannot delete a policy attached to entities.")) {
            try fixture.iam.deletePolicy(b)
        }
        try fixture.iam.detachPolicy(b, from: holder)
        #expect(throws: IdentityFailure.noSuch("Policy \(b) was not found.")) {
            try fixture.iam.detachPolicy(b, from: holder)
        }
        try fixture.iam.deletePolicy(b)
        #expect(throws: IdentityFailure.noSuch("Policy \(b) does not exist or is not attachable.")) {
            try fixture.iam.attachPolicy(b, to: holder)
        }
        #expect(throws: IdentityFailure.noSuch("Policy \(b) was not found.")) {
            try fixture.iam.detachPolicy(b, from: holder)
        }
    }

    @Test("each call refuses a plain name with its own invalid-ARN message") func namesAreNotARNs() throws {
        var fixture = try Self.makeFixture()
        let name = "longpolicynamebutnoarn"
        #expect(throws: IdentityFailure.validation("ARN \(name) is not valid.")) {
            try fixture.iam.attachPolicy(name, to: .role("x"))
        }
        let unreadable = IdentityFailure.validation("Invalid ARN:  Could not be parsed!")
        #expect(throws: unreadable) { try fixture.iam.detachPolicy(name, from: .role("x")) }
        #expect(throws: unreadable) { try fixture.iam.policy(name) }
        #expect(throws: unreadable) { try fixture.iam.entities(ofPolicy: name, .whole) }
        let group = Example.arn("not_a_policy/invalid")
        #expect(throws: IdentityFailure.invalid("ARN \(group) is not valid.")) {
            try fixture.iam.setBoundary(group, ofRole: "x")
        }
    }

    @Test(arguments: [("User", holders[0]), ("Group", holders[1]), ("Role", holders[2])]) func tenPoliciesEach(
        _ word: String, _ holder: PolicyHolder
    )
        throws
    {
        var fixture = try Self.makeFixture()
        let arns = try (0...10).map { try fixture.policy("p\($0)") }
        for arn in arns.prefix(10) { try fixture.iam.attachPolicy(arn, to: holder) }
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for PoliciesPer\(word): 10")) {
            try fixture.iam.attachPolicy(arns[10], to: holder)
        }
        try fixture.iam.attachPolicy(arns[0], to: holder)
    }

    @Test func boundaryLifecycle() throws {
        var fixture = try Self.makeFixture()
        let arn = try fixture.policy("limit")
        let user = try fixture.iam.user(.name("x")).identity.id
        let role = try fixture.iam.role("x").identity.id
        try fixture.iam.setBoundary(arn, ofUser: "x")
        try fixture.iam.setBoundary(arn, ofRole: "x")
        #expect(try fixture.iam.user(.name("x")).permissionsBoundary == arn)
        #expect(try fixture.iam.role("x").permissionsBoundary == arn)
        let policy = try fixture.iam.policy(arn)
        #expect((policy.attachmentCount, policy.boundaryCount) == (0, 2))
        #expect(throws: IdentityFailure.conflict("Cannot delete a policy attached to entities.")) {
            try fixture.iam.deletePolicy(arn)
        }
        try fixture.iam.setBoundary(nil, ofUser: "x")
        try fixture.iam.setBoundary(nil, ofRole: "x")
        #expect(throws: IdentityFailure.noSuch("Principal \(user) does not have scope")) {
            try fixture.iam.setBoundary(nil, ofUser: "x")
        }
        #expect(throws: IdentityFailure.noSuch("Principal \(role) does not have scope")) {
            try fixture.iam.setBoundary(nil, ofRole: "x")
        }
        try fixture.iam.deletePolicy(arn)
    }

    @Test func invalidBoundariesAreRefused() throws {
        var fixture = try Self.makeFixture()
        let unknown = Example.arn("policy/unknown")
        let missing = IdentityFailure.noSuch("Scope ARN: \(unknown) does not exist or is not attachable.")
        #expect(throws: missing) { try fixture.iam.setBoundary(unknown, ofUser: "x") }
        #expect(throws: missing) { try fixture.user("y", boundary: unknown) }
        #expect(throws: missing) { try fixture.role("y", boundary: unknown) }
        #expect(fixture.iam.users(.whole).elements.count == 1)
        #expect(throws: IdentityFailure.noSuch("User y was not found.")) {
            try fixture.iam.setBoundary(unknown, ofUser: "y")
        }
        #expect(throws: IdentityFailure.noSuch("The role with name y cannot be found.")) {
            try fixture.iam.setBoundary(unknown, ofRole: "y")
        }
    }
}

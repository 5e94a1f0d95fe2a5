import Testing

@testable import Identities

struct AttachmentTests {
    static let holders: [PolicyHolder] = [.user("x"), .group("x"), .role("x")]

    private static func office() throws -> Office {
        var office = Office()
        try office.user("x")
        try office.group("x")
        try office.role("x")
        return office
    }

    @Test(arguments: holders) func lifeOfAnAttachment(_ holder: PolicyHolder) throws {
        var office = try Self.office()
        let (b, a) = (try office.policy("b"), try office.policy("a", path: "/p/"))
        try office.iam.attachPolicy(b, to: holder)
        try office.iam.attachPolicy(b, to: holder)
        try office.iam.attachPolicy(a, to: holder)
        #expect(try office.iam.policy(b).attachmentCount == 1)
        #expect(try walk(by: 1) { try office.iam.attachedPolicies(of: holder, $0) }.all == [.init(name: "a", arn: a), .init(name: "b", arn: b)])
        #expect(try office.iam.attachedPolicies(of: holder, .whole, pathPrefix: "/p/").elements.map(\.name) == ["a"])
        #expect(throws: IdentityFailure.conflict("Cannot delete a policy attached to entities.")) { try office.iam.deletePolicy(b) }
        try office.iam.detachPolicy(b, from: holder)
        #expect(throws: IdentityFailure.noSuch("Policy \(b) was not found.")) { try office.iam.detachPolicy(b, from: holder) }
        try office.iam.deletePolicy(b)
        #expect(throws: IdentityFailure.noSuch("Policy \(b) does not exist or is not attachable.")) { try office.iam.attachPolicy(b, to: holder) }
        #expect(throws: IdentityFailure.noSuch("Policy \(b) was not found.")) { try office.iam.detachPolicy(b, from: holder) }
    }

    @Test("a name is no ARN, which each call says in its own words") func namesAreNoARNs() throws {
        var office = try Self.office()
        let name = "longpolicynamebutnoarn"
        #expect(throws: IdentityFailure.validation("ARN \(name) is not valid.")) { try office.iam.attachPolicy(name, to: .role("x")) }
        let unreadable = IdentityFailure.validation("Invalid ARN:  Could not be parsed!")
        #expect(throws: unreadable) { try office.iam.detachPolicy(name, from: .role("x")) }
        #expect(throws: unreadable) { try office.iam.policy(name) }
        #expect(throws: unreadable) { try office.iam.users(ofPolicy: name, .whole) }
        let group = Example.arn("not_a_policy/invalid")
        #expect(throws: IdentityFailure.invalid("ARN \(group) is not valid.")) { try office.iam.setBoundary(group, ofRole: "x") }
    }

    @Test(arguments: [("User", holders[0]), ("Group", holders[1]), ("Role", holders[2])]) func tenPoliciesEach(_ word: String, _ holder: PolicyHolder)
        throws
    {
        var office = try Self.office()
        let arns = try (0...10).map { try office.policy("p\($0)") }
        for arn in arns.prefix(10) { try office.iam.attachPolicy(arn, to: holder) }
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for PoliciesPer\(word): 10")) { try office.iam.attachPolicy(arns[10], to: holder) }
        try office.iam.attachPolicy(arns[0], to: holder)
    }

    @Test func lifeOfABoundary() throws {
        var office = try Self.office()
        let arn = try office.policy("limit")
        let (user, role) = (try office.iam.user(.name("x")).identity.id, try office.iam.role("x").identity.id)
        try office.iam.setBoundary(arn, ofUser: "x")
        try office.iam.setBoundary(arn, ofRole: "x")
        #expect(try office.iam.user(.name("x")).permissionsBoundary == arn)
        #expect(try office.iam.role("x").permissionsBoundary == arn)
        let policy = try office.iam.policy(arn)
        #expect((policy.attachmentCount, policy.boundaryCount) == (0, 2))
        #expect(throws: IdentityFailure.conflict("Cannot delete a policy attached to entities.")) { try office.iam.deletePolicy(arn) }
        try office.iam.setBoundary(nil, ofUser: "x")
        try office.iam.setBoundary(nil, ofRole: "x")
        #expect(throws: IdentityFailure.noSuch("Principal \(user) does not have scope")) { try office.iam.setBoundary(nil, ofUser: "x") }
        #expect(throws: IdentityFailure.noSuch("Principal \(role) does not have scope")) { try office.iam.setBoundary(nil, ofRole: "x") }
        try office.iam.deletePolicy(arn)
    }

    @Test func refusalsOfBoundaries() throws {
        var office = try Self.office()
        let unknown = Example.arn("policy/unknown")
        let missing = IdentityFailure.noSuch("Scope ARN: \(unknown) does not exist or is not attachable.")
        #expect(throws: missing) { try office.iam.setBoundary(unknown, ofUser: "x") }
        #expect(throws: missing) { try office.user("y", boundary: unknown) }
        #expect(throws: missing) { try office.role("y", boundary: unknown) }
        #expect(office.iam.users(.whole).elements.count == 1)
        #expect(throws: IdentityFailure.noSuch("User y was not found.")) { try office.iam.setBoundary(unknown, ofUser: "y") }
        #expect(throws: IdentityFailure.noSuch("The role with name y cannot be found.")) { try office.iam.setBoundary(unknown, ofRole: "y") }
    }
}

import Testing

@testable import Identities

struct ReportTests {
    @Test func summary() throws {
        var fixture = AccountFixture()
        try fixture.user("a")
        try fixture.role("a")
        let arn = try fixture.policy("a")
        _ = try fixture.iam.createPolicyVersion(arn, document: Example.allowAll, asDefault: false, at: 0)
        let summary = Dictionary(
            uniqueKeysWithValues: fixture.iam.summary(hasRootKeys: true).map { ($0.name, $0.value) })
        #expect(
            [
                summary["Users"], summary["Groups"], summary["Roles"], summary["Policies"],
                summary["PolicyVersionsInUse"],
            ] == [1, 0, 1, 1, 2])
        #expect([summary["UsersQuota"], summary["RolePolicySizeQuota"]] == [5_000, 10_240])
    }

    @Test func entitiesUsingAPolicyAreListed() throws {
        var fixture = AccountFixture()
        let arn = try fixture.policy("p")
        try fixture.user("ann", path: "/x/", boundary: arn)
        try fixture.user("bea")
        try fixture.group("ops")
        try fixture.role("app", boundary: arn)
        for holder in [PolicyHolder.user("bea"), .group("ops"), .role("app")] {
            try fixture.iam.attachPolicy(arn, to: holder)
        }
        func names(kind: EntityKind? = nil, path: String = "/", usage: PolicyUsage? = nil) throws -> [String] {
            try paginate(by: 1) {
                try fixture.iam.entities(ofPolicy: arn, $0, kind: kind, pathPrefix: path, usage: usage)
            }.all.map(\.identity.name)
        }
        #expect(try names() == ["ops", "app", "ann", "bea"])
        #expect(try names(kind: .user) == ["ann", "bea"])
        #expect(try names(path: "/x/") == ["ann"])
        #expect(try names(usage: .boundary) == ["app", "ann"])
        #expect(try names(usage: .permissions) == ["ops", "app", "bea"])
    }

    @Test func detailsCoverAllEntities() throws {
        var fixture = AccountFixture()
        let arn = try fixture.policy("p")
        try fixture.policy("q")
        try fixture.user("ann")
        try fixture.group("ops")
        try fixture.role("app")
        try fixture.profile("web")
        try fixture.iam.addUser("ann", toGroup: "ops")
        try fixture.iam.addRole("app", toInstanceProfile: "web")
        try fixture.iam.attachPolicy(arn, to: .user("ann"))
        try fixture.iam.attachPolicy("arn:aws:iam::aws:policy/AdministratorAccess", to: .group("ops"))
        try fixture.iam.putInlinePolicy("inline", Example.allowRead, on: .role("app"))

        let details = fixture.iam.details(.whole).elements
        #expect(details.count == 6)
        #expect(try paginate(by: 1) { fixture.iam.details($0) }.all == details)
        let ann = try #require(fixture.iam.details(.whole, kinds: [.user]).elements.first)
        #expect(ann.entity == .user(try fixture.iam.user(.name("ann")), groups: ["ops"]))
        #expect(ann.attachedPolicies == [.init(name: "p", arn: arn)])
        let app = try #require(fixture.iam.details(.whole, kinds: [.role]).elements.first)
        #expect(app.entity == .role(try fixture.iam.role("app"), profiles: [try fixture.iam.instanceProfile("web")]))
        #expect(app.inlinePolicies == [.init(name: "inline", document: Example.allowRead)])
        #expect(fixture.iam.details(.whole, kinds: [.localPolicy]).elements.count == 2)
        #expect(fixture.iam.details(.whole, kinds: [.awsPolicy]).elements.count == 1)
        // A customer-managed policy does not hide an AWS-managed policy with the same name.
        try fixture.policy("AdministratorAccess")
        #expect(try paginate(by: 1) { fixture.iam.details($0) }.all.count == 7)
    }

    @Test func pathsAreFoundForNames() throws {
        var fixture = AccountFixture()
        try fixture.user("ann", path: "/a/b/")
        #expect(fixture.iam.withPath(Example.arn("user/ann")) == Example.arn("user/a/b/ann"))
        for arn in [
            Example.arn("user/x"), Example.arn("role/ann"), Example.arn("user/c/ann"), "*",
            "arn:aws:iam::999999999999:user/ann",
        ] {
            #expect(fixture.iam.withPath(arn) == arn)
        }
    }

    @Test("a resource's tags and boundary are available to policy conditions") func resourceAttributes() throws {
        var fixture = AccountFixture()
        try fixture.user("ann", path: "/a/")
        let limit = try fixture.policy("limit")
        try fixture.iam.setBoundary(limit, ofUser: "ann")
        let tag = IAMTag(key: "team", value: "x")
        for resource in [TaggableResource.user("ann"), .policy(arn: limit)] { try fixture.iam.tag(resource, [tag]) }
        let ann = fixture.iam.resourceAttributes(of: Example.arn("user/ANN"))
        #expect(ann.arn == Example.arn("user/a/ann") && ann.tags == [tag] && ann.permissionsBoundary == limit)
        #expect(fixture.iam.resourceAttributes(of: limit).tags == [tag])
        let missing = fixture.iam.resourceAttributes(of: Example.arn("role/ann"))
        #expect(missing.arn == Example.arn("role/ann") && missing.tags.isEmpty && missing.permissionsBoundary == nil)
    }
}

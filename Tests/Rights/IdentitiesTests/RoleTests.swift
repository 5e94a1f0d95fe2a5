import Testing

@testable import Identities

struct RoleTests {
    @Test func roleLifecycle() throws {
        var fixture = AccountFixture()
        let app = try fixture.role("App", path: "/svc/", description: "first", tags: [IAMTag(key: "k", value: "")])
        #expect(app.identity.arn == Example.arn("role/svc/App"))
        #expect(app.trustPolicy == Example.trustService)
        #expect((app.maxSessionDuration, app.description) == (3_600, "first"))
        #expect(try fixture.iam.role("app") == app)
        // An update without values changes nothing.
        #expect(try fixture.iam.updateRole("app") == app)
        let changed = try fixture.iam.updateRole("app", description: "", maxSessionDuration: 7_200)
        #expect((changed.maxSessionDuration, changed.description) == (7_200, nil))
        #expect(fixture.iam.roles(.whole, pathPrefix: "/svc/").elements == [changed])
        #expect(throws: IdentityFailure.exists("Role with name APP already exists.")) { try fixture.role("APP") }
        try fixture.iam.deleteRole("app")
        let missing = IdentityFailure.noSuch("The role with name app cannot be found.")
        #expect(throws: missing) { try fixture.iam.role("app") }
        #expect(throws: missing) { try fixture.iam.deleteRole("app") }
        #expect(throws: missing) { try fixture.iam.updateRole("app") }
        #expect(throws: missing) { try fixture.iam.updateTrustPolicy(Example.trustService, ofRole: "app") }
    }

    @Test func deletionOrder() throws {
        var fixture = AccountFixture()
        try fixture.role("app", boundary: try fixture.policy("limit"))
        try fixture.profile("app")
        let arn = try fixture.policy("p")
        try fixture.iam.addRole("app", toInstanceProfile: "app")
        try fixture.iam.attachPolicy(arn, to: .role("app"))
        try fixture.iam.putInlinePolicy("inline", Example.allowRead, on: .role("app"))
        func refusal(_ what: String) -> IdentityFailure { .conflict("Cannot delete entity, must \(what) first.") }
        #expect(throws: refusal("remove roles from instance profile")) { try fixture.iam.deleteRole("app") }
        #expect(throws: refusal("remove roles from instance profile")) { try fixture.iam.deleteInstanceProfile("app") }
        try fixture.iam.removeRole("app", fromInstanceProfile: "app")
        #expect(throws: refusal("detach all policies")) { try fixture.iam.deleteRole("app") }
        try fixture.iam.detachPolicy(arn, from: .role("app"))
        #expect(throws: refusal("delete policies")) { try fixture.iam.deleteRole("app") }
        try fixture.iam.deleteInlinePolicy("inline", on: .role("app"))
        try fixture.iam.deleteRole("app")
        try fixture.iam.deleteInstanceProfile("app")
    }

    @Test(arguments: [
        ("{", "This policy contains invalid Json. Line 1, column 2: the text ends too early."),
        (#"{"Version":"2012-10-17"}"#, "Policy has no statements"),
        (Example.allowAll, "Missing required field Principal"),
        (
            Example.trustService.replacing("sts:AssumeRole", with: "sts:*"),
            "AssumeRole policy may only specify STS AssumeRole actions."
        ),
        (
            Example.trustService.replacing(#""Action""#, with: #""Resource":"*","Action""#),
            "Has prohibited field Resource"
        ),
        (
            Example.trust(#"{"AWS":"arn:aws:iam::123456789012:role/nope"}"#),
            #"Invalid principal in policy: "AWS":"arn:aws:iam::123456789012:role/nope""#
        ),
        (
            Example.trust(#"{"AWS":["*","arn:aws:iam::123456789012:user/other/x"]}"#),
            #"Invalid principal in policy: "AWS":"arn:aws:iam::123456789012:user/other/x""#
        ),
    ])
    func refusedTrust(_ document: String, _ message: String) throws {
        var fixture = AccountFixture()
        try fixture.user("x")
        try fixture.role("x")
        #expect(throws: IdentityFailure.malformed(message)) { try fixture.role("y", trust: document) }
        #expect(throws: IdentityFailure.malformed(message)) { try fixture.iam.updateTrustPolicy(document, ofRole: "x") }
        #expect(try fixture.iam.role("x").trustPolicy == Example.trustService)
    }

    @Test("trusted principals are stored by ID and shown by ARN") func trustFollowsThePrincipal() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann", path: "/a/").identity
        let boss = try fixture.role("boss").identity
        let document = Example.trust(
            #"{ "AWS" : ["\#(ann.arn)", "\#(boss.arn)", "999999999999"], "Service": "ec2.amazonaws.com" }"#)
        try fixture.role("app", trust: document)
        #expect(try fixture.iam.role("app").trustPolicy == document)
        #expect(try #require(fixture.iam.roles[SortKey("app")]).trustPolicy.text.contains(ann.id))

        try fixture.iam.updateUser("ann", newName: "bea", newPath: "/")
        #expect(try fixture.iam.role("app").trustPolicy == document.replacing(ann.arn, with: Example.arn("user/bea")))
        // A new principal with the old name is not trusted.
        try fixture.iam.deleteRole("boss")
        try fixture.role("boss")
        #expect(try fixture.iam.role("app").trustPolicy.contains(boss.id))
    }

    @Test func `a principal with a colon in its path is also stored by ID`() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann", path: "/a:b/").identity
        try fixture.role("app", trust: Example.trust(#"{"AWS":"\#(ann.arn)"}"#))
        #expect(try #require(fixture.iam.roles[SortKey("app")]).trustPolicy.text.contains(ann.id))
    }

    @Test("principals of other accounts must exist and are also stored by ID") func trustAcrossAccounts() throws {
        var theirs = AccountFixture(in: "210987654321")
        let eve = try theirs.user("eve").identity
        var fixture = AccountFixture(others: FixedOtherAccounts(accounts: [theirs.iam]))
        let document = Example.trust(#"{"AWS":["\#(eve.arn)","arn:aws:iam::999999999999:root"]}"#)
        try fixture.role("app", trust: document)
        #expect(try fixture.iam.role("app").trustPolicy == document)
        #expect(try #require(fixture.iam.roles[SortKey("app")]).trustPolicy.text.contains(eve.id))
        for missing in ["arn:aws:iam::210987654321:user/bob", "arn:aws:iam::999999999999:role/app"] {
            #expect(throws: IdentityFailure.malformed(#"Invalid principal in policy: "AWS":"\#(missing)""#)) {
                try fixture.iam.updateTrustPolicy(Example.trust(#"{"AWS":"\#(missing)"}"#), ofRole: "app")
            }
        }
    }

    @Test("a trust lookup scans no other accounts, and listing roles scans them once") func scansOfOtherAccounts()
        throws
    {
        var theirs = AccountFixture(in: "210987654321")
        let eve = try theirs.user("eve").identity
        let others = FixedOtherAccounts(accounts: [theirs.iam])
        var fixture = AccountFixture(others: others)
        for name in ["a", "b"] { try fixture.role(name, trust: Example.trust(#"{"AWS":"\#(eve.arn)"}"#)) }
        let before = others.scanCount
        #expect(try #require(fixture.iam.roleAndTrustPolicy(ofRole: "a")).role.trustPolicy.contains(eve.id))
        #expect(others.scanCount == before)
        #expect(fixture.iam.cachingOtherAccounts.roles(.whole).elements.allSatisfy { $0.trustPolicy.contains(eve.arn) })
        #expect(others.scanCount == before + 1)
    }

    @Test func trustPolicySize() throws {
        var fixture = AccountFixture()
        let long = Example.trustService.replacing(
            #""Effect""#, with: #""Sid":"\#(String(repeating: "a", count: 2_048))","Effect""#)
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for ACLSizePerRole: 2048")) {
            try fixture.role("x", trust: long)
        }
    }

    @Test func instanceProfiles() throws {
        var fixture = AccountFixture()
        let a = try fixture.role("a")
        let b = try fixture.role("b")
        #expect(try fixture.profile("web", path: "/p/").identity.arn == Example.arn("instance-profile/p/web"))
        try fixture.iam.addRole("a", toInstanceProfile: "WEB")
        #expect(try fixture.iam.instanceProfile("web").role == a)
        #expect(try fixture.iam.instanceProfiles(ofRole: "a", .whole).elements.map(\.identity.name) == ["web"])
        #expect(try fixture.iam.instanceProfiles(ofRole: "b", .whole).elements.isEmpty)
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for InstanceSessionsPerInstanceProfile: 1")) {
            try fixture.iam.addRole("b", toInstanceProfile: "web")
        }
        #expect(throws: IdentityFailure.noSuch("Role b in Instance Profile web cannot be found.")) {
            try fixture.iam.removeRole(b.identity.name, fromInstanceProfile: "web")
        }
        #expect(throws: IdentityFailure.noSuch("The role with name c cannot be found.")) {
            try fixture.iam.addRole("c", toInstanceProfile: "web")
        }
        #expect(throws: IdentityFailure.noSuch("Instance Profile x cannot be found.")) {
            try fixture.iam.addRole("a", toInstanceProfile: "x")
        }
        #expect(throws: IdentityFailure.exists("Instance Profile Web already exists.")) { try fixture.profile("Web") }
        #expect(fixture.iam.instanceProfiles(.whole, pathPrefix: "/p").elements.count == 1)
    }
}

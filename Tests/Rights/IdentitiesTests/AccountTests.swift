import Testing

@testable import Identities

struct TagTests {
    private static func makeFixture() throws -> (AccountFixture, things: [TaggableResource]) {
        var fixture = AccountFixture()
        try fixture.user("x")
        try fixture.role("x")
        try fixture.profile("x")
        let policy = try fixture.policy("x")
        let provider = try fixture.iam.createOpenIDProvider("https://x.example.com", at: 0).arn
        return (
            fixture,
            [.user("x"), .role("x"), .instanceProfile("x"), .policy(arn: policy), .openIDProvider(arn: provider)]
        )
    }

    @Test func tagLifecycle() throws {
        var (fixture, resources) = try Self.makeFixture()
        for resource in resources {
            try fixture.iam.tag(resource, [IAMTag(key: "b", value: "1"), IAMTag(key: "a", value: "")])
            try fixture.iam.tag(resource, [IAMTag(key: "b", value: "2")])
            #expect(
                try paginate(by: 1) { try fixture.iam.tags(of: resource, $0) }.all == [
                    IAMTag(key: "a", value: ""), IAMTag(key: "b", value: "2"),
                ])
            try fixture.iam.untag(resource, ["b", "unknown"])
            #expect(try fixture.iam.tags(of: resource, .whole).elements.map(\.key) == ["a"])
        }
        // Updating a tag keeps its position.
        try fixture.iam.tag(.user("x"), [IAMTag(key: "0", value: "")])
        try fixture.iam.tag(.user("x"), [IAMTag(key: "a", value: "new")])
        #expect(try fixture.iam.user(.name("x")).tags.map(\.key) == ["a", "0"])
    }

    @Test("tag keys are case-insensitive only on users and roles") func caseOfKeys() throws {
        var (fixture, resources) = try Self.makeFixture()
        let tags = [IAMTag(key: "Key", value: "1"), IAMTag(key: "key", value: "2")]
        for resource in resources.prefix(2) {
            #expect(
                throws: IdentityFailure.invalid(
                    "Duplicate tag keys found. Please note that Tag keys are case insensitive.")
            ) {
                try fixture.iam.tag(resource, tags)
            }
            try fixture.iam.tag(resource, [tags[0]])
            try fixture.iam.tag(resource, [tags[1]])
            #expect(try fixture.iam.tags(of: resource, .whole).elements == [tags[1]])
            try fixture.iam.untag(resource, ["KEY"])
            #expect(try fixture.iam.tags(of: resource, .whole).elements.isEmpty)
        }
        for resource in resources.dropFirst(2) {
            try fixture.iam.tag(resource, tags)
            #expect(throws: IdentityFailure.invalid("Duplicate tag keys found.")) {
                try fixture.iam.tag(resource, [tags[0], tags[0]])
            }
            try fixture.iam.untag(resource, ["KEY", "key"])
            #expect(try fixture.iam.tags(of: resource, .whole).elements == [tags[0]])
        }
    }

    @Test func refusals() throws {
        var (fixture, resources) = try Self.makeFixture()
        for resource in resources {
            #expect(throws: IdentityFailure.invalid("Tag keys beginning with aws: are reserved for system use.")) {
                try fixture.iam.tag(resource, [IAMTag(key: "AWS:x", value: "")])
            }
            try fixture.iam.tag(resource, (0..<50).map { IAMTag(key: "\($0)", value: "") })
            #expect(throws: IdentityFailure.limit("The number of tags has reached the maximum limit.")) {
                try fixture.iam.tag(resource, [IAMTag(key: "50", value: "")])
            }
        }
        let provider = Example.arn("oidc-provider/y.example.com")
        #expect(throws: IdentityFailure.noSuch("OpenId connect Provider \(provider) cannot be found.")) {
            try fixture.iam.untag(.openIDProvider(arn: provider), ["k"])
        }
        #expect(throws: IdentityFailure.noSuch("Instance Profile y cannot be found.")) {
            try fixture.iam.tags(of: .instanceProfile("y"), .whole)
        }
    }
}

struct OpenIDProviderTests {
    @Test func providerLifecycle() throws {
        var iam = Example.empty
        let url = "https://oidc.eks.eu-north-1.amazonaws.com:443/id/ABC"
        let first = String(repeating: "a", count: 40)
        let second = String(repeating: "b", count: 40)
        let provider = try iam.createOpenIDProvider(
            url, clientIDs: ["sts.amazonaws.com"], thumbprints: [first], at: Example.now)
        #expect(provider.arn == Example.arn("oidc-provider/oidc.eks.eu-north-1.amazonaws.com/id/ABC"))
        #expect(provider.url == "oidc.eks.eu-north-1.amazonaws.com/id/ABC")
        #expect(throws: IdentityFailure.exists("Provider with url \(url) already exists.")) {
            try iam.createOpenIDProvider(url, at: 0)
        }

        try iam.addClientID("b", toOpenIDProvider: provider.arn)
        try iam.addClientID("b", toOpenIDProvider: provider.arn)
        try iam.removeClientID("sts.amazonaws.com", fromOpenIDProvider: provider.arn)
        try iam.removeClientID("unknown", fromOpenIDProvider: provider.arn)
        try iam.setThumbprints([second, first], ofOpenIDProvider: provider.arn)
        try iam.setKeySet("keys", ofOpenIDProvider: provider.arn)
        let changed = try iam.openIDProvider(provider.arn)
        #expect(changed.keySet == "keys")
        #expect((changed.clientIDs, changed.thumbprints) == (["b"], [second, first]))
        #expect(iam.allOpenIDProviders == [changed])

        try iam.deleteOpenIDProvider(provider.arn)
        let missing = IdentityFailure.noSuch("OpenIDConnect Provider not found for arn \(provider.arn)")
        #expect(throws: missing) { try iam.openIDProvider(provider.arn) }
        #expect(throws: missing) { try iam.addClientID("b", toOpenIDProvider: provider.arn) }
        #expect(throws: missing) { try iam.setThumbprints([], ofOpenIDProvider: provider.arn) }
        #expect(throws: IdentityFailure.noSuch("OpenId connect Provider \(provider.arn) cannot be found.")) {
            try iam.deleteOpenIDProvider(provider.arn)
        }
        #expect(try iam.createOpenIDProvider(url, at: 0).keySet == nil)
    }

    @Test func `a trailing slash is stored in the row, not in its key`() throws {
        var iam = Example.empty
        let provider = try iam.createOpenIDProvider("https://a.example.com:8443/t/", at: 1)
        #expect(
            provider.arn == Example.arn("oidc-provider/a.example.com:8443/t/")
                && provider.url == "a.example.com:8443/t/")
        #expect(try iam.openIDProvider(String(provider.arn.dropLast())) == provider)
        _ = try iam.createOpenIDProvider("https://b.example.com", at: 1)
        let rows = iam.takeChanges().map { row -> String in
            let key = String(decoding: row.key.dropFirst(), as: UTF8.self)
            let content = String(decoding: row.content ?? [], as: UTF8.self)
            return "\(key) \(content)"
        }
        #expect(
            rows == [
                #"a.example.com:8443/t {"createdAt":1,"hasTrailingSlash":true,"url":"a.example.com:8443/t"}"#,
                #"b.example.com {"createdAt":1,"url":"b.example.com"}"#,
            ])
    }

    @Test func refusedProviders() throws {
        var iam = Example.empty
        #expect(throws: IdentityFailure.invalid(nil)) { try iam.createOpenIDProvider("http://a.example.com", at: 0) }
        for url in [
            "a.example.com", "https://", "https://a b", "https://a.example.com/?x", "https://a.example.com:0",
            "ftp://a.example.com",
        ] {
            #expect(throws: IdentityFailure.validation("Invalid Open ID Connect Provider URL")) {
                try iam.createOpenIDProvider(url, at: 0)
            }
        }
        let url = "https://a.example.com"
        #expect(throws: IdentityFailure.invalid("Thumbprint list must contain fewer than 5 entries.")) {
            try iam.createOpenIDProvider(url, thumbprints: (0..<6).map { "\($0)" }, at: 0)
        }
        let tooMany = IdentityFailure.limit("Cannot exceed quota for ClientIdsPerOpenIdConnectProvider: 100")
        #expect(throws: tooMany) { try iam.createOpenIDProvider(url, clientIDs: (0...100).map { "\($0)" }, at: 0) }
        let arn = try iam.createOpenIDProvider(url, clientIDs: (0..<100).map { "\($0)" }, at: 0).arn
        #expect(throws: tooMany) { try iam.addClientID("100", toOpenIDProvider: arn) }
    }
}

struct ReportTests {
    @Test func aNewAliasReplacesTheOldOne() throws {
        var iam = Example.empty
        #expect(iam.alias == nil)
        try iam.createAlias("one")
        #expect(throws: IdentityFailure.exists("The account alias one already exists.")) { try iam.createAlias("one") }
        try iam.createAlias("two")
        #expect(throws: IdentityFailure.noSuch("The account alias one cannot be found.")) { try iam.deleteAlias("one") }
        try iam.deleteAlias("two")
        #expect(iam.alias == nil)
    }

    @Test func anAliasIsUniqueAcrossAccounts() throws {
        var theirs = AccountFixture(in: "210987654321")
        try theirs.iam.createAlias("one")
        var fixture = AccountFixture(others: FixedOtherAccounts(accounts: [theirs.iam]))
        #expect(throws: IdentityFailure.exists("The account alias one already exists.")) {
            try fixture.iam.createAlias("one")
        }
        try fixture.iam.createAlias("two")
        #expect(fixture.iam.alias == "two")
    }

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

    @Test func anAccountCannotGrowBeyondItsQuota() throws {
        var fixture = AccountFixture()
        let quota = Quota("IdentityBytesPerAccount", 2_000)
        let small = fixture.iam
        try fixture.user("ann")
        try fixture.iam.checkGrowth(since: small, quota: quota)
        for number in 0..<40 { try fixture.user("user-\(number)") }
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for IdentityBytesPerAccount: 2000")) {
            try fixture.iam.checkGrowth(since: small, quota: quota)
        }
        // An account over its quota can still shrink step by step.
        let large = fixture.iam
        try fixture.iam.deleteUser("user-7")
        try fixture.iam.checkGrowth(since: large, quota: quota)
        // An account loaded from its rows has the same size.
        var copy = Example.empty
        for row in fixture.iam.takeChanges() {
            if let content = row.content { try copy.load(key: row.key, content: content) }
        }
        try copy.checkGrowth(since: fixture.iam, quota: Quota("", 0))
        try fixture.iam.checkGrowth(since: copy, quota: Quota("", 0))
    }

    @Test func aFullAccountCanStillDeactivateAKey() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        let key = try fixture.key(of: "ann")
        let full = fixture.iam
        try fixture.iam.updateAccessKey(key, of: .name("ann"), active: false)
        try fixture.iam.checkGrowth(since: full, quota: Quota("", 0))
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

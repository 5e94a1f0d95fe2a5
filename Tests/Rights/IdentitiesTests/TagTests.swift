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

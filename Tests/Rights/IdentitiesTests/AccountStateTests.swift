import Policies
import Testing

@testable import Identities

/// Tests the account settings that the operator controls.
struct AccountStateTests {
    @Test func `disabling an account and setting its alias are independent`() throws {
        var iam = Example.empty
        #expect(!iam.isDisabled)
        try iam.createAlias("team")
        iam.setDisabled(true)
        #expect(iam.isDisabled && iam.alias == "team")
        try iam.deleteAlias("team")
        #expect(iam.isDisabled && iam.alias == nil)
        _ = iam.takeChanges()
        iam.setDisabled(true)
        #expect(iam.takeChanges().isEmpty)
        iam.setDisabled(false)
        #expect(!iam.isDisabled)
    }

    @Test func `an older row without the disabled flag loads as enabled`() throws {
        var iam = Example.empty
        try iam.load(key: [RowKind.account.rawValue] + "account".utf8, content: Array(#"{"alias":"team"}"#.utf8))
        #expect(iam.alias == "team" && !iam.isDisabled)
    }

    @Test func `policy sources are in the same order as the policies`() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann").identity
        try fixture.group("ops")
        try fixture.iam.addUser("ann", toGroup: "ops")
        for (name, holder) in [("b", PolicyHolder.group("ops")), ("a", .user("ann"))] {
            try fixture.iam.attachPolicy(try fixture.policy(name, Example.allowRead), to: holder)
            try fixture.iam.putInlinePolicy("inline-\(name)", Example.allowAll, on: holder)
        }
        let sources = fixture.iam.policySources(ofPrincipal: ann.id)
        #expect(sources.map(\.policyName) == ["inline-a", "a", "inline-b", "b"])
        #expect(sources.map(\.holderName) == ["ann", "ann", "ops", "ops"])
        #expect(fixture.iam.policies(ofUser: ann.id)?.identity.policies.map(\.arn) == sources.map(\.arn))
    }
}

import Policies
import Testing

@testable import Identities

/// What the operator says of an account, beside its alias.
struct AccountStateTests {
    @Test func `closing an account and naming it do not touch each other`() throws {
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

    @Test func `a row from before accounts could be closed is that of an open one`() throws {
        var iam = Example.empty
        try iam.load(key: [RowKind.account.rawValue] + "account".utf8, content: Array(#"{"alias":"team"}"#.utf8))
        #expect(iam.alias == "team" && !iam.isDisabled)
    }

    @Test func `sources of policies have the order of the policies`() throws {
        var office = Office()
        let ann = try office.user("ann").identity
        try office.group("ops")
        try office.iam.addUser("ann", toGroup: "ops")
        for (name, holder) in [("b", PolicyHolder.group("ops")), ("a", .user("ann"))] {
            try office.iam.attachPolicy(try office.policy(name, Example.allowRead), to: holder)
            try office.iam.putInlinePolicy("inline-\(name)", Example.allowAll, on: holder)
        }
        let sources = office.iam.policySources(ofPrincipal: ann.id)
        #expect(sources.map(\.name) == ["inline-a", "a", "inline-b", "b"])
        #expect(sources.map(\.holder) == ["ann", "ann", "ops", "ops"])
        #expect(office.iam.policies(ofUser: ann.id)?.identity.policies.map(\.arn) == sources.map(\.arn))
    }
}

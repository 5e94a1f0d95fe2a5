import Testing

@testable import Identities

struct AccountAliasTests {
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
}

import Testing

@testable import Identities

struct AccountQuotaTests {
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
}

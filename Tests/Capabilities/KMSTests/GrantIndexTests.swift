import Policies
import Testing

@testable import KMS

@testable import State

struct GrantIndexTests {
    @Test func `a caller matches only grants to its ID, its session or its account`() throws {
        let account = try #require(AccountID("123456789012"))
        let session = "arn:aws:sts::123456789012:assumed-role/app/one"
        let grantees = [
            "AROAAAAAAAAAAAAAAAAAA", session, "arn:aws:iam::123456789012:root",
            "AROABBBBBBBBBBBBBBBBB", "arn:aws:sts::123456789012:assumed-role/app/two", "arn:aws:iam::210987654321:root",
        ]
        var index = GrantIndex()
        for (number, grantee) in grantees.enumerated() {
            var grant = KeyGrant(
                key: .random(in: account), issuer: account, createdAt: Timestamp(millisecondsSince1970: 0),
                grantee: grantee,
                scope: KeyGrant.Scope(operations: ["Decrypt"], constraint: nil))
            grant.id = "\(number)"
            index.insert(grant)
            index.insert(grant)
        }
        func offered() throws -> [String] {
            try index.grantees(for: .roleSession(arn: session, roleID: grantees[0])).flatMap(\.grants).map(\.id)
        }
        #expect(try offered() == ["0", "1", "2"])
        index.remove("1")
        #expect(try offered() == ["0", "2"])
        #expect(index.count == 5)
    }
}

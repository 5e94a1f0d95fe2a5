import Identities
import State
import Testing

@testable import AccessRequests
@testable import Exposure

struct RequestCoverageTests {
    @Test(arguments: [SecretGrant.Access.read, .admin])
    func `a request covers no malformed ARN`(right: SecretGrant.Access) throws {
        let account = try #require(AccountID("111122223333"))
        let request = AccessRequestRecord(
            id: "i", account: account, grantID: "g", requester: .init(issuer: "i", subject: "s", email: nil, name: "n"),
            right: right, pattern: "*", reason: "r", durationSeconds: 60, approvers: "t", rotatesAfter: true,
            createdAt: Timestamp(millisecondsSince1970: 0), grantExpiresAt: nil)
        #expect(request.covers("arn:aws:secretsmanager:us-east-1:\(account):secret:db-AbCdEf"))
        for arn in [
            "", "db", "arn:aws:secretsmanager:us-east-1:\(account)", "arn:aws:secretsmanager:::secret:db-AbCdEf",
        ] {
            #expect(!request.covers(arn), "\(arn)")
        }
    }
}

import State
import Testing

@testable import Audit
@testable import AuditTrail

struct SecretUsageTests {
    @Test(arguments: ["", "db", "arn:aws:iam::111122223333"])
    func `a malformed ARN is not of the viewer's account`(malformed: String) {
        func shownReader(_ reader: String, of secret: String) -> String? {
            GetSecretUsage.Reads(
                .init(secret: secret, version: "v", reader: reader), .init(count: 1, lastTime: 0),
                onlyAccount: AccountID("111122223333"))?.reader
        }
        let secret = "arn:aws:secretsmanager:us-east-1:111122223333:secret:db-AbCdEf"
        let user = "arn:aws:iam::111122223333:user/ann"
        #expect(shownReader(user, of: secret) == user)
        #expect(shownReader(user, of: malformed) == nil)
        #expect(shownReader(malformed, of: secret) == "(another account)")
    }
}

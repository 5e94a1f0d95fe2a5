import Testing

@testable import AccessGrants
@testable import Explain
@testable import Identities

@Suite("Predefined grants")
struct GrantTests {
    @Test(
        "two patterns overlap if some text matches both",
        arguments: [
            ("", "*", true), ("a", "", false), ("a*", "*b", true), ("a*", "b*", false), ("*a", "*b", false),
            ("a?c", "?b?", true),
            ("db-??????", "db2-??????", false), ("db-??????", "db-*-??????", false),
            ("h/${aws:username}/k", "h/ann/*", true),
        ])
    func overlap(one: String, other: String, expected: Bool) {
        #expect(Glob(one).overlaps(Glob(other)) == expected)
        #expect(Glob(other).overlaps(Glob(one)) == expected)
    }

    @Test("a policy's name is stable across releases, so that revoke finds it")
    func policyName() throws {
        let grant = SecretGrant(
            access: .read, pattern: try SecretPattern("prod/payments/*"), partition: "aws", account: "123456789012")
        #expect(grant.policyName == "conclave-read-prod-payments-5a8974e55b27b929")
    }

    @Test("a secret's policy matches a role by ARN, by session or by wildcard")
    func principals() {
        let names = [
            "*", "arn:aws:iam::1:role/p/r", "arn:aws:sts::1:assumed-role/r/s", "arn:aws:sts::2:assumed-role/r/s",
            "arn:aws:iam::1:root",
        ]
        let found = names.map { name in
            AllowStatement.all(
                in: #"{"Statement":{"Effect":"Allow","Action":"*","Principal":{"AWS":"\#(name)"}}}"#
            ).first?.namesPrincipal(names[1])
        }
        #expect(found == [true, true, true, false, false])
    }
}

import ArgumentParser
import Testing

@testable import Audit
@testable import AuditRecords
@testable import AuditTrail

@Suite struct RepeatedFilterTests {
    private static let accounts = ["111111111111", "222222222222", "333333333333"]

    private static var records: [AuditFields] {
        ["a/1", "b/1", "c/1"].flatMap { secret in
            (0..<3).map { index in
                var fields = AuditFields(.read, operation: ["Get", "Put", "List"][index])
                fields.add(.service, secret == "a/1" ? "iam" : "kms")
                fields.add(.secret, secret)
                fields.add(.account, accounts[index])
                fields.add(.outcome, ["ok", "denied", "failed"][index])
                fields.add(.caller, "arn:aws:iam::111111111111:user/u\(index)")
                return fields
            }
        }
    }

    private func query(_ arguments: [String]) throws -> AuditQuery {
        try AuditFilter.parse(arguments).makeSearch(.newest).makeQuery(knownActions: ["Get"])
    }

    private func matches(_ query: AuditQuery) -> Set<Int> {
        Set(Self.records.enumerated().filter { query.matches($0.element) }.map(\.offset))
    }

    @Test(arguments: [
        ("--secret", "a/1", "b/"), ("--secret", "arn:aws:secretsmanager:r:111111111111:secret:a/1-AbCdEf", "b/1"),
        ("--action", "iam:Get", "kms:P*"), ("--outcome", "ok", "denied"), ("--account", accounts[0], accounts[1]),
        ("--principal", "user/U0", "arn:aws:iam::111111111111:user/u1"),
    ])
    func repeatedFilterMatchesTheUnion(option: String, first: String, second: String) throws {
        let singles = try [first, second].map { matches(try query([option, $0])) }
        #expect(!singles.contains([]))
        let both = try query([option, first, option, second])
        #expect(matches(both) == singles[0].union(singles[1]))
    }

    @Test func differentFiltersIntersect() throws {
        #expect(
            matches(try query(["--secret=a/", "--secret=b/", "--outcome=ok", "--outcome=failed"])) == [0, 2, 3, 5])
    }

    @Test func requestIDsAddUp() throws {
        let ids = (1...3).map { "00000000-0000-4000-8000-00000000000\($0)" }
        let both = try query(["--request-id", ids[0], "--request-id", ids[1]])
        #expect(ids.map { both.matches(requestID: AuditID($0)) } == [true, true, false])
    }

    @Test func valuesAreLimited() {
        #expect(throws: (any Error).self) {
            try query((0...SearchAuditRecords.filterValuesMax).map { "--secret=\($0)" })
        }
    }
}

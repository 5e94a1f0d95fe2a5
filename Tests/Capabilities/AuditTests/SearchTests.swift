import Foundation
import Testing

@testable import Audit
@testable import AuditRecords
@testable import AuditTrail
@testable import Operator

@Suite("Parsing audit searches")
struct SearchTests {
    private func query(secret: String? = nil, action: String? = nil) throws -> AuditQuery {
        try SearchAuditRecords(principal: nil, secret: secret, action: action, outcome: nil, requestId: nil).makeQuery(
            knownActions: ["GetSecretValue"])
    }

    @Test(
        "wildcard patterns",
        arguments: [
            ("prod/*", "prod/a/b", true), ("prod/*", "prod/", true), ("prod/*", "prod", false),
            ("*/db", "a/db/db", true), ("a?c", "abc", true),
            ("a?c", "ac", false), ("*a*b", "xaxbxb", true), ("*a*b", "xaxbx", false), ("PROD*", "prod", false),
            ("**", "", true), ("", "a", false),
        ])
    func patterns(_ pattern: String, _ text: String, _ matches: Bool) {
        #expect(TextPattern(pattern).matches(text) == matches)
    }

    @Test("a known action can rule out files, and a pattern cannot")
    func summaries() throws {
        struct Alternatives: Decodable { let alternatives: [[AuditQuery]] }
        func members(_ query: AuditQuery) throws -> (clauses: Int, hasPatterns: Bool) {
            let json = try #require(
                try JSONSerialization.jsonObject(with: try JSONEncoder().encode(query)) as? [String: Any])
            return (try #require(json["clauses"] as? [Any]).count, json["patterns"] != nil)
        }
        #expect(try members(query(secret: "prod/*")) == (0, true))
        #expect(try members(query(action: "rotationfailed")) == (0, true))
        #expect(try members(query(action: "get-parameter")) == (1, false))
        let secretReads = try JSONEncoder().encode(try query(action: "get-secret-value"))
        let waysToRead = try JSONDecoder().decode(Alternatives.self, from: secretReads).alternatives.joined()
        #expect(try waysToRead.map { try members($0).clauses } == [1, 1])
        #expect(try query(action: "rotationfailed").matches(AuditFields(.act, operation: "RotationFailed")))
        #expect(try !query(action: "get-secret-value").matches(AuditFields(.read, operation: "GetSecret")))
    }

    @Test("days begin at midnight UTC")
    func days() throws {
        let day: Int64 = 86_400_000
        #expect(try SearchAuditRecords.parseTime("today", now: 3 * day + 5) == 3 * day)
        #expect(try SearchAuditRecords.parseTime("Yesterday", now: 3 * day) == 2 * day)
    }

    @Test("short principal and action names are parsed")
    func names() {
        #expect(PrincipalName("Role/path/app") == .role("app"))
        #expect(PrincipalName("app/job") == .session(role: "app", name: "job"))
        #expect(PrincipalName("repo:org/name") == .any("repo:org/name"))
        #expect(PrincipalName("") == .any(""))
        #expect(ActionName("IAM:create-user") == ActionName("iam:createuser"))
    }
}

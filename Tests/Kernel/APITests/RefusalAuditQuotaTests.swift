import Testing

@testable import API

@testable import AuditRecords

@testable import AuditTrail

@Suite("The audit trail quota for refused calls")
struct RefusalAuditQuotaTests {
    private var quota: RefusalAuditQuota

    init() {
        var retention = Retention()
        retention.byteCount = 16 << 20
        retention.days = 1
        quota = RefusalAuditQuota(of: retention)
    }

    /// Submits 2,000 refusals of about 1,000 bytes each, and returns how many are recorded.
    private mutating func admitted(_ account: String, role: String, person: String? = nil) -> Int {
        (0..<2_000).count { session in
            var fields = AuditFields(.read, operation: "ListSecrets", ["padding": String(repeating: "x", count: 940)])
            fields.add(.account, account)
            fields.add(.role, role)
            fields.add(.caller, "\(role)/\(1_000 + session)")
            fields.add(.callerType, person.map { _ in "AssumedRole" })
            fields.add(.sourceIdentity, person)
            return quota.tryCharge(fields.with(.denied))
        }
    }

    @Test("all sessions of a role share half of its account's quota, and accounts are independent")
    mutating func halves() {
        let counts = [
            admitted("1", role: "a"), admitted("1", role: "b"), admitted("1", role: "c"), admitted("2", role: "a"),
        ]
        #expect((500...530).contains(counts[0]) && counts[1] == counts[0] && counts[2] <= 1 && counts[3] == counts[0])
        let records = quota.takeSummaries()
        let later = quota.takeSummaries()
        #expect(
            Set(records.map { $0[.detail] }) == [
                "count=\(6_000 - counts.prefix(3).reduce(0, +))", "count=\(2_000 - counts[3])",
            ])
        #expect(later.isEmpty && quota.summarizedCallCount == 8_000 - counts.reduce(0, +))
    }

    @Test("each person in conclave-people has their own share, within the account's quota")
    mutating func people() {
        let people = ["ann", "bob", "eve"].map { admitted("1", role: "role/conclave-people", person: $0) }
        #expect(people[0] > 400 && people[1] == people[0] && people[2] <= 1)
        let others = ["ann", "bob"].map { admitted("2", role: "role/app", person: $0) }
        #expect(others[0] > 400 && others[1] == 0)
    }

    @Test("a role gets a quarter of the trail over the retention period")
    mutating func renewal() {
        _ = admitted("1", role: "a")
        for _ in 0..<8_640 { quota.refill() }
        let count = admitted("1", role: "a")
        #expect((400...425).contains(count))
    }
}

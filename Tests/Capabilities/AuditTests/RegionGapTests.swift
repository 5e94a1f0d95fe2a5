import AuditRecords
import AuditTrail
import Testing

@testable import Audit

struct RegionGapTests {
    private static let account = "111122223333"

    @Test(arguments: [
        ("prod/db", true), ("prod/*", true), ("p*", true), ("*", true), ("prod", false), ("dev/*", false),
        ("one", true), ("o?e", true), ("one2", false), ("ssm:/prod/db", false), ("ssm:/app/url", true),
        ("ssm:app/*", true), ("arn:aws:secretsmanager:us-east-1:111122223333:secret:prod/db-AbCdEf", true),
        ("arn:aws:secretsmanager:us-east-1:111122223333:secret:one", true),
        ("arn:aws:ssm:us-east-1:111122223333:parameter/app/url", true),
        ("arn:aws:kms:us-east-1:111122223333:key/1", false),
    ])
    func `a question concerns a region only if it may name what they share`(name: String, isShared: Bool) {
        let shared: Set<RegionSharing.Names> = [
            .init(account: nil, text: "prod/", isPrefix: true), .init(account: Self.account, text: "one"),
            .init(account: Self.account, text: "ssm:/app/url"),
        ]
        #expect(RegionGapQuery(query: AuditQuery(), names: [name]).filter(shared).isEmpty != isShared)
    }

    @Test(arguments: [1, 256, 257, 5_000], [1, 400])
    func `the filter for another region matches every shared name, however many there are`(count: Int, accounts: Int)
        throws
    {
        let items = (0..<count).map { (account: "\(100_000_000_000 + $0 % accounts)", name: "team-\($0)/db") }
        var query = AuditQuery()
        try query.require(callFor: "home", on: Set(items.map { .init(account: $0.account, text: $0.name) }), orIn: [])
        func matches(_ item: (account: String, name: String), as kind: AuditKind) -> Bool {
            var fields = AuditFields()
            fields.add(.kind, kind.rawValue)
            fields.add(.account, item.account)
            fields.add(.secret, item.name)
            return query.matches(fields)
        }
        #expect(items.allSatisfy { matches($0, as: .read) })
        #expect(!matches(items[0], as: .act))
        if accounts == 1 { #expect(!matches((items[0].account, "local/db"), as: .read)) }
    }
}

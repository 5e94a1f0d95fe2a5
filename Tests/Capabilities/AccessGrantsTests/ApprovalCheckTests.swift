import Testing

@testable import AccessGrants
@testable import Identities

@Suite("Bypasses of approvals")
struct ApprovalCheckTests {
    enum Verdict { case passes, needsConsent, refused }

    /// - Parameter text: Grants as `TEAM RIGHT PATTERN`, with any of `by=TEAM`, `until=SECONDS` and `mfa`, separated by
    ///   commas.
    private func grants(_ text: String) throws -> GrantSet {
        let grants = try text.split(separator: ",").map { line in
            let words = line.split(separator: " ").map(String.init)
            func term(_ name: String) -> String? {
                words.first { $0.hasPrefix(name) }.map { String($0.dropFirst(name.count)) }
            }
            var grant = AccessGrant(
                id: String(line), issuer: "i", grantee: .team(words[0]),
                right: try #require(SecretGrant.Access(rawValue: words[1])), pattern: try SecretPattern(words[2]))
            grant.approval = term("by=").map { .init(approvers: $0, maxSeconds: 60, rotatesAfter: false) }
            grant.expiresAt = term("until=").flatMap { Int64($0) }
            grant.requiresSecondFactor = words.contains("mfa")
            return grant
        }
        return GrantSet(grants: grants)
    }

    private func verdict(from before: String, to after: String) throws -> Verdict {
        let found = try ApprovalCheck.bypasses(from: grants(before), to: grants(after), at: 10)
        return found.isEmpty ? .passes : found.contains(where: \.isRefused) ? .refused : .needsConsent
    }

    private static let pairs: [(approval: String, other: String, verdict: Verdict)] = [
        ("t read a/b", "t read a/*", .refused), ("t read a/b", "t write a/b", .refused),
        ("t write ssm:/a", "t admin *", .refused), ("t read ssm:/a/b", "t read ssm:/a/*", .refused),
        ("t read a/*/key", "t read a/b/*", .refused), ("t read a/b", "t read a/* mfa", .refused),
        ("t read a/b", "t read a/* until=11", .needsConsent), ("t read a/b", "t read a/* by=y", .needsConsent),
        ("t read a/b", "t read a/* until=10", .passes), ("t read a/b until=10", "t read a/*", .passes),
        ("t read a/b", "u read a/*", .passes), ("t read a/b", "t read a/* by=x", .passes),
        ("t write a/b", "t read a/*", .passes), ("t admin *", "t write *", .passes),
        ("t read ssm:/a", "t read *", .passes), ("t read a/b", "t read a/bc*", .passes),
        ("t read a/b", "t audit *", .passes), ("t read h/ann/k", "t read h/${aws:userid}/*", .passes),
        ("t read a/*", "t read a/b by=y", .needsConsent),
    ]

    @Test(arguments: pairs)
    func `a pair gets the same verdict in any order`(approval: String, other: String, expected: Verdict) throws {
        let both = "\(approval) by=x,\(other)"
        for before in ["", other, "\(approval) by=x"] {
            #expect(try verdict(from: before, to: both) == expected, "after: \(before)")
        }
        #expect(try verdict(from: both, to: both) == .passes)
    }

    private static let changes: [(before: String, after: String, verdict: Verdict)] = [
        // An exception needs consent only if it opens something.
        ("t read a/* by=x", "t read a/* by=x,t read a/b", .needsConsent),
        ("t read a/b", "t read a/* by=x,t read a/b", .passes), ("", "t read a/* by=x,t read a/b", .passes),
        ("t read a/* by=x,t read a/b/*", "t read a/* by=x,t read a/b/*,t read a/b/c by=x", .refused),
        ("t read a/* by=x,t read a/b/*", "t read a/*/c by=x,t read a/b/*", .passes),
        ("t read a/*", "t read a/* by=x", .passes),
        // A stored conflict may stay or shrink, but not grow.
        ("t read a/b by=x,t read *", "t read a/b by=y,t read *", .passes),
        ("t read a/b by=x,t read *", "t read a/b by=x,t read *,t read a/*", .passes),
        ("t read a/b by=x,t read *", "t read a/b by=x,t read * mfa until=20", .passes),
        ("t read a/b by=x,t read *", "t read a/b by=x,t read * by=y", .passes),
        ("t read a/b by=x,t read *", "t read a/b by=x,t read *,t read c", .passes),
        ("t read a/b by=x,t read *", "t read a/b by=x,t read *,t read c by=x", .refused),
        ("t read a/b by=x,t read * mfa", "t read a/b by=x,t read *", .refused),
        ("t read a/b by=x,t read * until=20", "t read a/b by=x,t read * until=15", .passes),
        ("t read a/b by=x,t read * until=20", "t read a/b by=x,t read * until=30", .needsConsent),
        ("t read a/b by=x,t read * until=20", "t read a/b by=x,t read *", .refused),
        ("t read a/b by=x,t read * by=x", "t read a/b by=x,t read *", .refused),
    ]

    @Test(arguments: changes)
    func `only what a change widens counts`(before: String, after: String, expected: Verdict) throws {
        #expect(try verdict(from: before, to: after) == expected)
    }

    @Test func `patterns that are too many to compare give no all-clear`() throws {
        let tail = String(repeating: "?", count: 400)
        let lines = (0..<40).map { "t read *\($0)\(tail)a by=x,t read *\($0)\(tail)b" }.joined(separator: ",")
        #expect(throws: ApprovalCheck.TooComplex.self) { try verdict(from: "", to: lines) }
    }
}

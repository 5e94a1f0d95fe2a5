import IAM
import Identities
import State
import Testing

@testable import AccessGrants
@testable import Apply

/// No file gives back what somebody has taken by hand.
struct RevocationTests {
    /// A file's entry, and what a hand leaves of it.
    struct Narrowing: CustomTestStringConvertible {
        let declared: String
        let left: String?

        init(_ declared: String, _ left: String?) { (self.declared, self.left) = (declared, left) }

        var testDescription: String { "\(declared) -> \(left ?? "nothing")" }
    }

    private static let team = "team: ops, read: a/b/*"
    private static let onRequest = team + ", approvers: x"
    private static let job = "github: a/b, branch: main, read: a/b/*"
    private static let narrowings: [Narrowing] =
        [
            .init(onRequest + ", approver-person: p", onRequest), .init(team, onRequest),
            .init(team, team + ", require-mfa: true"), .init(onRequest + ", max-duration: 4h", onRequest),
            .init(onRequest, onRequest + ", rotate-after: true"), .init(onRequest + ", show-names: true", onRequest),
            .init(onRequest, team + ", approvers: y"), .init("team: ops, admin: true", team),
            .init("person: p, audit: true", nil),
            .init(job, "github: a/b, branch: main, environment: prod, read: a/b/*"),
        ]
        + ["team: ops", "person: p", "user: app", "role: app", "github: a/b, branch: main"].flatMap { grantee in
            ["a/b/", "ssm:/a/b/"].flatMap { folder -> [Narrowing] in
                let declared = "\(grantee), write: \(folder)*"
                return [nil, "\(grantee), read: \(folder)*", "\(grantee), write: \(folder)c"].map {
                    .init(declared, $0)
                }
            }
        }

    private var cluster: ModelCluster

    init() throws { cluster = try ModelCluster() }

    private func file(_ entries: String?...) -> String {
        "grants: [\(entries.compactMap { $0.map { "{\($0)}" } }.joined(separator: ", "))]"
    }

    private mutating func narrow(_ narrowing: Narrowing, at level: FeatureLevel = .newest) throws {
        try cluster.apply(file(narrowing.declared))
        try cluster.replaceByHand(narrowing.declared, with: narrowing.left, at: level)
    }

    /// Applies the file twice, since a first run might end the revocation.
    private mutating func expectHeldBack(_ entry: String, name: String = "main", unappliedCount: Int = 1) throws {
        let before = cluster.grants
        for _ in 0..<2 {
            #expect(try cluster.apply(file(entry), name: name).remarks.unappliedCount == unappliedCount, "\(entry)")
            #expect(cluster.grants.allSatisfy(before.contains), "\(entry)")
        }
    }

    @Test(arguments: narrowings)
    mutating func `no line gives it back until the file agrees`(narrowing: Narrowing) throws {
        try narrow(narrowing)
        let left = cluster.grants
        let unrelated = "team: other, read: z"
        #expect(try cluster.apply(file(narrowing.declared, unrelated)).remarks.unappliedCount == 1)
        #expect(try cluster.grants.filter { try $0 != cluster.grant(unrelated) } == left)
        try expectHeldBack(narrowing.declared.replacing("a/b/*", with: "a/*"))
        #expect(cluster.grants == left)
        try expectHeldBack(narrowing.declared.replacing("a/b/*", with: "a/b/d"), name: "other")

        try cluster.apply("grants: []", name: "other")
        try cluster.apply(file(narrowing.left))
        #expect(try !cluster.plan(file(narrowing.left)).hasDifferences && cluster.identities.allRevocations == [])
        try cluster.apply(file(narrowing.declared))
        #expect(try cluster.grants == [cluster.grant(narrowing.declared)])
    }

    @Test(arguments: narrowings)
    mutating func `giving the grant by hand ends its revocation`(narrowing: Narrowing) throws {
        try narrow(narrowing)
        try cluster.replaceByHand(narrowing.left, with: narrowing.declared)
        #expect(try !cluster.apply(file(narrowing.declared)).hasDifferences)
        #expect(cluster.identities.allRevocations == [])
    }

    @Test(arguments: narrowings.filter { $0.declared.contains("a/b/*") }, [FeatureLevel.v0_12, .newest])
    mutating func `renaming the line and reverting that gives nothing back`(narrowing: Narrowing, level: FeatureLevel)
        throws
    {
        // Feature level 11 records only removals, and a policy's pattern only as a digest.
        guard level == .newest || narrowing.left == nil else { return }
        try narrow(narrowing, at: level)
        for name in ["x", "x", "y"] { try cluster.apply(file(narrowing.declared.replacing("a/b/", with: "\(name)/"))) }
        try expectHeldBack(narrowing.declared)
        try cluster.apply("grants: []")
        #expect(cluster.identities.allRevocations == [])
    }

    @Test mutating func `a file that drops only the revoked line may add it again`() throws {
        let other = "team: ops, read: z"
        try cluster.apply(file(Self.team, other))
        try cluster.replaceByHand(Self.team, with: nil)
        #expect(try cluster.apply(file(other, "team: dev, read: z")).actions == [.forget, .add])
        #expect(try cluster.apply(file(Self.team, other, "team: dev, read: z")).actions == [.add])
    }

    @Test(arguments: ["person: p, read: a", onRequest + ", approver-person: p"], [true, false])
    mutating func `an offboarded person gets nothing new`(entry: String, endsByHand: Bool) throws {
        let (person, isApprover) = (AccessGrant.Grantee.person(subject: "p"), entry.contains("approver"))
        let (line, approval) = ("person: p, read: y", "team: dev, read: y, approver-person: p")
        try cluster.apply(file(entry))
        try cluster.replaceByHand(isApprover ? nil : entry, with: nil)
        try cluster.byHand { $0.identities.recordOffboarding(of: person, by: "ann", at: 0) }
        #expect(try cluster.apply(file(entry)).remarks.unappliedCount == (isApprover ? 0 : 1))
        for new in [line, approval, line] { try expectHeldBack(new) }
        if endsByHand { try cluster.replaceByHand(nil, with: line) } else { try cluster.apply("grants: []") }
        #expect(try cluster.apply(file(line, approval)).remarks.drift == [])
        #expect(cluster.identities.offboarding(of: person) == nil)
    }

    @Test mutating func `revoking and granting on stricter terms is a narrowing`() throws {
        try narrow(.init(Self.team, nil))
        try cluster.replaceByHand(nil, with: Self.onRequest)
        let drift = try cluster.plan(file(Self.team)).remarks.drift
        #expect(drift.count == 1 && drift[0].contains("was narrowed by ann") && drift[0].contains("(none) -> x"))
        #expect(drift[0].hasSuffix("'conclave access revoke' and then 'grant'"))
    }

    @Test mutating func `laxer terms by hand are changed back`() throws {
        try narrow(.init(Self.onRequest, Self.onRequest + ", approver-person: p, max-duration: 4h"))
        #expect(try cluster.apply(file(Self.onRequest)).actions == [.change])
    }

    @Test mutating func `a file may name a new approver, but none of those who were removed`() throws {
        try narrow(.init(Self.onRequest + ", approver-person: [p, q]", Self.onRequest + ", approver-person: q"))
        try cluster.replaceByHand(nil, with: Self.onRequest)
        for removed in ["p", "q"] { try expectHeldBack(Self.onRequest + ", approver-person: [r, \(removed)]") }
        #expect(try cluster.apply(file(Self.onRequest + ", approver-person: r")).actions == [.forget, .change])
    }

    @Test mutating func `other approvers do not bring a revoked grant back`() throws {
        try narrow(.init(Self.onRequest, nil))
        try expectHeldBack("team: ops, read: a/*, approvers: y")
        try expectHeldBack("team: ops, admin: true")
    }

    @Test mutating func `what the revocation does not touch is applied`() throws {
        try narrow(.init(Self.team, "team: ops, read: a/b/c/*"))
        let others = ["read: a/b/c/d", "write: a/c/*", "read: ssm:/a/b/*", "audit: true"].map { "{team: ops, \($0)}" }
        let plan = try cluster.apply("grants: [\(others.joined(separator: ", ")), {team: OPS, read: a/b/*}]")
        #expect(plan.actions == [.keep, .add, .add, .add, .add, .add])
    }

    @Test mutating func `a wider grant does not end a revocation, and outlasts a line that is held back`() throws {
        let wide = "team: ops, read: a/*"
        try cluster.apply(file(Self.team, wide))
        try cluster.replaceByHand(Self.team, with: nil)
        #expect(try cluster.apply(file(Self.team, wide)).remarks.unappliedCount == 1)
        let plan = try cluster.apply(file("team: ops, write: a/*"))
        #expect(plan.actions == [] && plan.remarks.drift.count == 2)
        #expect(try cluster.apply(file(wide)).actions == [.forget])
    }

    @Test mutating func `another name for the same callers does not help`() throws {
        try cluster.byHand {
            _ = try $0.identities.createGroup("staff", id: "AGPASTAFF", at: 0)
            _ = try $0.identities.createGroup("empty", id: "AGPAEMPTY", at: 0)
            try $0.identities.addUser("app", toGroup: "staff")
        }
        try narrow(.init("user: app, read: a", nil))
        try expectHeldBack("group: staff, read: a")
        try cluster.byHand { _ = try $0.identities.updateUser("app", newName: "renamed", newPath: nil) }
        try expectHeldBack("user: renamed, read: a")
        #expect(try cluster.apply(file("group: empty, read: a")).actions == [.forget, .add])

        try narrow(.init(Self.job, nil))
        try expectHeldBack("github: a/b, environment: prod, read: a/b/*")
        #expect(try cluster.apply(file("github: a/b, branch: dev, read: a/b/*")).actions == [.forget, .add])
    }

    @Test(arguments: ["policy", "trust", "pin"])
    mutating func `an edit in IAM is a narrowing`(edited: String) throws {
        try cluster.apply(file(Self.job))
        let grant = try cluster.grant(Self.job)
        var trust = try #require(try grant.repositoryTrust())
        trust.repositoryID = "7"
        let pinned = trust.policy(partition: "aws", account: "123456789012")
        try cluster.byHand { editor in
            let policy = try editor.policy(of: grant)
            guard edited == "policy" else {
                let text = edited == "pin" ? pinned : pinned.replacing("push", with: "none")
                return try editor.identities.updateTrustPolicy(text, ofRole: trust.roleName)
            }
            let text = policy.storedDocument.replacing("a/b/*", with: "a/b/c")
            try editor.identities.putInlinePolicy(policy.policyName, text, on: .role(trust.roleName))
        }
        // The edited policy has left the file, and stays in force, which counts too.
        try expectHeldBack("github: a/b, environment: prod, read: a/*", unappliedCount: edited == "policy" ? 2 : 1)
    }

    @Test(arguments: [true, false])
    mutating func `no other role lets the same jobs bypass a Deny or a boundary`(isDeny: Bool) throws {
        let (limited, existing) = (
            "github: a/b, branch: main, environment: prod, read: a", "github: a/b, environment: prod"
        )
        func limit(_ entry: String, in cluster: inout ModelCluster) throws {
            let role = try cluster.editor.holder(of: cluster.grant(entry))
            let deny = #"{"Version":"2012-10-17","Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}"#
            try cluster.byHand {
                if isDeny { return try $0.identities.putInlinePolicy("stop", deny, on: role) }
                try $0.identities.setBoundary("arn:aws:iam::aws:policy/AdministratorAccess", ofRole: role.name)
            }
        }
        try cluster.apply(file(limited, existing + ", read: z"))
        try limit(limited, in: &cluster)
        #expect(try !cluster.plan(file(limited, existing + ", read: z")).hasDifferences)
        let unaffected = ["github: a/b, branch: dev, read: a", "github: a/bc, branch: main, read: a", limited + "/b"]
        for entry in unaffected { #expect(try cluster.plan(file(entry)).remarks.unappliedCount == 0, "\(entry)") }
        #expect(try cluster.plan(file(existing + ", read: a")).remarks.unappliedCount == 1)
        try limit(existing + ", read: z", in: &cluster)
        #expect(try cluster.plan(file(existing + ", read: a")).remarks.unappliedCount == 0)

        try expectHeldBack(Self.job)
        try cluster.replaceByHand(nil, with: Self.job)
        #expect(try cluster.apply(file(Self.job)).actions == [.adopt])
    }

    @Test(arguments: [FeatureLevel.v0_12, .newest], [true, false])
    mutating func `a new grant does not restore a provider`(level: FeatureLevel, losesOnlyAudience: Bool) throws {
        let (old, new) = (Self.job, "github: c/d, branch: main, read: z")
        try cluster.apply(file(old))
        let arn = cluster.editor.arn("oidc-provider/token.actions.githubusercontent.com")
        try cluster.byHand(at: level) {
            guard losesOnlyAudience else { return try $0.identities.deleteOpenIDProvider(arn) }
            try $0.identities.removeClientID("conclave:123456789012", fromOpenIDProvider: arn)
        }
        let plan = try cluster.apply(file(old, new))
        #expect(plan.actions == [] && plan.remarks.unappliedCount == 2)
        if level == .newest { try expectHeldBack(new) }
        try cluster.replaceByHand(nil, with: new)
        #expect(try cluster.apply(file(old, new)).remarks.drift == [] && cluster.identities.allRevocations == [])
    }

    @Test(arguments: ["team: ops, read: a/b/*", "person: p, admin: true", "user: app, read: ssm:/a/b/*", job])
    mutating func `a revocation of release 0.12.0 holds back wider lines too`(entry: String) throws {
        try narrow(.init(entry, nil), at: .v0_12)
        #expect(cluster.identities.allRevocations.map(\.details) == [nil])
        if entry.contains("a/b/*") {
            let unrelated = entry.replacing("a/b/*", with: "z")
            #expect(try cluster.apply(file(entry, unrelated)).actions == [.add])
        }
        try expectHeldBack(entry.replacing("a/b/*", with: "a/*").replacing("admin: true", with: "read: a"))
        try expectHeldBack(entry)
        try cluster.apply("grants: []")
        #expect(cluster.identities.allRevocations == [])
    }

    @Test mutating func `an older plan neither widens nor forgets`() throws {
        try narrow(.init(Self.onRequest + ", approver-person: [p, q]", Self.onRequest + ", approver-person: q"))
        let stale = try cluster.plan(file(Self.onRequest + ", approver-person: q", "team: ops, read: z"))
        #expect(stale.actions == [.forget, .add])
        try cluster.replaceByHand(nil, with: Self.onRequest)
        #expect(throws: (any Error).self) { try cluster.perform(stale.steps[0]) }

        try cluster.apply(file("user: app, read: a/b"))
        let widening = try cluster.plan(file("user: app, read: a/*"))
        try cluster.replaceByHand("user: app, read: a/b", with: nil)
        #expect(throws: (any Error).self) { try cluster.perform(widening.steps[0]) }
    }
}

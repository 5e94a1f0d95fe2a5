import IAM
import Identities
import Testing

@testable import AccessGrants
@testable import Apply

struct OwnershipTests {
    private let team = "grants: [{team: ops, read: a/*}]"
    private let role = "grants: [{role: app, read: a/*}]"
    private var cluster: ModelCluster
    private var grant: AccessGrant
    private let policy: SecretGrant

    init() throws {
        cluster = try ModelCluster()
        let pattern = try SecretPattern("a/*")
        grant = AccessGrant(id: "by-hand", issuer: "a.example", grantee: .team("ops"), right: .read, pattern: pattern)
        policy = SecretGrant(access: .read, pattern: pattern, partition: "aws", account: "123456789012")
    }

    private mutating func grantByHand() throws { _ = try cluster.identities.putGrant(grant, roleID: "AROAP", at: 0) }

    @Test(arguments: DeclaredGrant.Kind.allCases)
    mutating func `a grant ends when it leaves the file of its name, or is narrowed`(kind: DeclaredGrant.Kind) throws {
        _ = try cluster.identities.createGroup("app", id: "AGPAAPP", at: 0)
        let grantee = "\(kind.rawValue): \(kind.isRepository ? "a/b, branch: main" : "app")"
        try cluster.apply("grants: [{\(grantee), write: a/*}]")
        #expect(try !cluster.plan("grants: []", name: "other").hasDifferences)
        for entry in ["\(grantee), read: a/*", "\(grantee), read: a/b"] {
            #expect(try cluster.apply("grants: [{\(entry)}]", prunes: false).actions == [.add, .remove])
            #expect(try cluster.grants == [cluster.grant(entry)])
        }
        #expect(try cluster.apply("grants: []", prunes: false).actions == [.remove] && cluster.grants == [])
    }

    @Test mutating func `adoption keeps the grant's ID, and dropping a safeguard needs --prune`() throws {
        try grantByHand()
        #expect(try cluster.apply(team).actions == [.adopt])
        try grantByHand()
        #expect(cluster.identities.grant(id: "by-hand")?.managedBy == ["main"])
        try cluster.apply("grants: [{team: ops, read: a/*, require-mfa: true}]")
        #expect(try cluster.plan(team, prunes: false).remarks.blockers.count == 1)
        #expect(try cluster.apply(team).actions == [.change])
    }

    @Test mutating func `a grant that was revoked and given again by hand is drift`() throws {
        try cluster.apply("grants: [{team: ops, read: a/*}, {role: app, read: a/*}]")
        cluster.identities.removeGrants { $0.grantee == .team("ops") }
        try grantByHand()
        try cluster.identities.deleteInlinePolicy(policy.policyName, on: .role("app"))
        try cluster.identities.putInlinePolicy(policy.policyName, policy.storedDocument, on: .role("app"))
        let plan = try cluster.plan("grants: []")
        #expect(plan.actions == [] && plan.remarks.drift.count == 2)
    }

    @Test mutating func `a shared grant keeps its terms, and goes with its last file`() throws {
        try cluster.apply(team)
        try cluster.apply(team, name: "other")
        #expect(try cluster.plan("grants: [{team: ops, read: a/*, approvers: x}]").remarks.problems.count == 1)
        let release = try cluster.apply("grants: []")
        #expect(release.actions == [.release])
        #expect(release.summaries.map(\.details) == [["stays while the file 'other' declares it"]])
        #expect(
            try cluster.plan("grants: []").remarks.notes == ["only a file named 'other' can remove team ops: read a/*"])
        #expect(try cluster.apply("grants: []", name: "other").actions == [.remove])
    }

    @Test(arguments: [true, false])
    mutating func `timed grants and edited policies are never touched`(isTimed: Bool) throws {
        let text = isTimed ? team : role
        try cluster.apply(text)
        let stale = try cluster.plan("grants: []")
        if isTimed {
            grant.expiresAt = 2_000
            try grantByHand()
        } else {
            let edited = policy.storedDocument.replacing("Allow", with: "Deny")
            try cluster.identities.putInlinePolicy(policy.policyName, edited, on: .role("app"))
        }
        #expect(try cluster.plan(text).actions == [])
        #expect(try cluster.plan(text).remarks.drift.count == 1)
        #expect(try cluster.plan("grants: []").remarks.drift.count == (isTimed ? 0 : 1))
        #expect(try cluster.plan("grants: []").remarks.unappliedCount == (isTimed ? 0 : 1))
        #expect(try cluster.plan("grants: []").actions == [])
        #expect(throws: (any Error).self) { try cluster.perform(stale.steps[0]) }
    }

    @Test mutating func `grants are added before others go, unless the grantee is full`() throws {
        func text(_ numbers: Range<Int>) -> String {
            "grants: [{user: app, write: [\(numbers.map { "s\($0)" }.joined(separator: ", "))]}]"
        }
        try cluster.apply(text(0..<1))
        #expect(try cluster.apply(text(1..<2)).actions == [.add, .remove])
        try cluster.apply(text(10..<20))
        #expect(try cluster.apply(text(20..<30)).actions.first == .remove)
        #expect(try cluster.plan(text(20..<40)).remarks.problems.first?.message.contains("no room") == true)
    }

    @Test mutating func `a repository is pinned but never unpinned, and not by its own job`() throws {
        let unpinned = "grants: [{github: a/b, branch: main, read: [a, b]}]"
        try cluster.apply(unpinned)
        let old = cluster.identities
        let name = try #require(try cluster.grants[0].repositoryTrust()).roleName
        try cluster.apply(unpinned.replacing("main", with: "main, repository-id: 7"))
        #expect(cluster.grants.map(\.repositoryId) == ["7", "7"])
        #expect(try cluster.plan(unpinned).remarks.problems.count == 2)
        let job = LockoutGuard(person: nil, hasSecondFactor: false, ownerID: try old.role(name).identity.id)
        #expect(job.isLockedOut(from: old, to: cluster.identities, at: 0))
        try cluster.apply("grants: []")
        #expect((try? cluster.identities.role(name)) == nil)
    }

    @Test mutating func `a repository's deleted provider is drift, and adoption does not restore it`() throws {
        let text = "grants: [{github: a/b, branch: main, read: a}]"
        try cluster.apply(text)
        try cluster.identities.deleteOpenIDProvider(
            cluster.editor.arn("oidc-provider/token.actions.githubusercontent.com"))
        try cluster.apply(text, name: "other")
        #expect(try cluster.plan(text).remarks.unappliedCount == 1)
    }

    @Test mutating func `a repository does not take over a role with another path`() throws {
        let grant = DeclaredGrant(kind: .github, name: "a/b", right: .read, pattern: "a", branch: "main")
        let trust = try #require(try grant.repositoryTrust())
        _ = try cluster.identities.createRole(
            trust.roleName, path: "/other/", trustPolicy: trust.policy(partition: "aws", account: "123456789012"),
            id: "AROAO", at: 0)
        let plan = try cluster.plan("grants: [{github: a/b, branch: main, read: a}]")
        #expect(plan.actions == [] && plan.remarks.unappliedCount == 1)
    }

    @Test(arguments: [
        ("", true), ("{team: ops, admin: true, approvers: x}", true),
        ("{team: ops, admin: true, require-mfa: true}", true),
        ("{team: dev, admin: true}", true), ("{person: me, admin: true}", false),
        ("{team: ops, admin: true, approvers: x}, {person: me, admin: true}", false),
    ])
    mutating func `an administrator keeps the right to apply at every step`(entries: String, locksOut: Bool) throws {
        try cluster.apply("grants: [{team: ops, admin: true}]")
        let person = PersonIdentity(issuer: "a.example", subject: "me", email: nil, teams: ["ops"])
        let lockout = LockoutGuard(person: person, hasSecondFactor: false, ownerID: "AROAAPP")
        var isRefused = false
        for step in try cluster.plan("grants: [\(entries)]").steps {
            let old = cluster.identities
            try cluster.perform(step)
            isRefused = isRefused || lockout.isLockedOut(from: old, to: cluster.identities, at: 0)
        }
        #expect(isRefused == locksOut)
    }
}

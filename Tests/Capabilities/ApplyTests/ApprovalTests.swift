import AccessGrants
import Identities
import Testing

@testable import Apply

/// What a file may do to approvals and second factors.
struct ApprovalTests {
    private static let wide = "{team: ops, read: a/*}"
    private static let guarded = "{team: ops, read: a/db, approvers: x}"

    private var cluster: ModelCluster

    init() throws { cluster = try ModelCluster() }

    @Test(arguments: ["", wide, guarded], ["main", "other"])
    mutating func `a file that would leave an approval defeated is refused`(present: String, owner: String) throws {
        try cluster.apply("grants: [\(present)]", name: owner)
        let entries = [Self.wide, Self.guarded].filter { owner == "main" || $0 != present }
        let problems = try cluster.plan("grants: [\(entries.joined(separator: ", "))]").remarks.problems.map(\.message)
        #expect(problems.count == 1 && problems[0].contains("read on a/*") && problems[0].contains("read on a/db"))
    }

    @Test mutating func `one run exchanges a wide grant and an approval`() throws {
        try cluster.apply("grants: [\(Self.wide)]")
        #expect(try cluster.apply("grants: [\(Self.guarded)]", prunes: false).actions == [.remove, .add])
        #expect(try cluster.apply("grants: [\(Self.wide)]").actions == [.remove, .add])
    }

    /// Each line is absent, free or on request. Every write of the model checks the approvals.
    @Test(arguments: 0..<27)
    mutating func `one run leads from any valid file to any other`(first: Int) throws {
        func file(_ number: Int) -> String {
            let lines = zip(["a/b/*", "a/*", "a/b/c"], [number % 3, number / 3 % 3, number / 9]).filter { $1 > 0 }
            let entries = lines.map { "{team: ops, read: \($0)\($1 == 2 ? ", approvers: x" : "")}" }
            return "grants: [\(entries.joined(separator: ", "))]"
        }
        let valid = try (0..<27).filter { try cluster.plan(file($0)).remarks.problems.isEmpty }
        guard valid.contains(first) else { return #expect(valid.count == 20) }
        try cluster.apply(file(first))
        for second in valid {
            var copy = cluster
            try copy.apply(file(second))
            #expect(try copy.plan(file(second)).steps == [])
        }
    }

    @Test mutating func `a grant that waits for an approval's end precedes the removal of an administrator`() throws {
        try cluster.apply("grants: [{person: a, admin: true}, \(Self.guarded)]")
        let plan = try cluster.apply("grants: [{team: ops, admin: true}]")
        #expect(plan.steps.map(\.summary.item) == ["team ops: read a/db", "team ops: admin", "person a: admin"])
    }

    @Test(arguments: [(wide, guarded), (guarded, wide)])
    mutating func `a write is refused if a conflicting grant has come since the plan`(planned: String, other: String)
        throws
    {
        let step = try #require(try cluster.plan("grants: [\(planned)]").steps.first)
        try cluster.apply("grants: [\(other)]", name: "other")
        let error = #expect(throws: (any Error).self) { try cluster.perform(step) }
        #expect(error.map { "\($0)" }?.contains("an approval could be bypassed") == true)
    }

    @Test mutating func `a stored conflict stops neither its adoption nor other changes`() throws {
        for entry in [Self.wide, Self.guarded] {
            try cluster.replaceByHand(nil, with: String(entry.dropFirst().dropLast()))
        }
        let plan = try cluster.apply("grants: [\(Self.wide), \(Self.guarded), {team: ops, read: b}]")
        #expect(plan.actions == [.adopt, .add, .adopt] && plan.bypasses == [])
    }

    @Test mutating func `the plan names an exception inside an approval`() throws {
        try cluster.apply("grants: [{team: ops, read: a/*, approvers: x}]")
        let plan = try cluster.apply("grants: [{team: ops, read: a/*, approvers: x}, {team: ops, read: a/host}]")
        #expect(plan.bypasses.count == 1 && plan.text.contains("\nbypass "))
    }

    @Test(
        arguments: ["approvers: x", "require-mfa: true"],
        [
            ("team: ops, write: a/b/*", 1), ("team: ops, write: a/*", 1), ("team: ops, read: a/b/c", 1),
            ("team: ops, admin: true", 1), ("team: ops, write: '*/c'", 1), ("team: ops, write: a/*, TERM", 0),
            ("team: ops, write: a/c/*", 0), ("team: ops, audit: true", 0), ("team: dev, write: a/b/*", 0),
        ])
    mutating func `what replaces a safeguard without it needs --prune`(term: String, new: (String, Int)) throws {
        try cluster.apply("grants: [{team: ops, write: a/b/*, \(term)}]")
        let grants = "grants: [{\(new.0.replacing("TERM", with: term))}]"
        // A change of sign-in splits each change of a grant into a removal and an addition.
        for signIn in ["", ModelCluster.signInSection.replacing("otp", with: "pwd") + "\n"] {
            #expect(try cluster.plan(signIn + grants, prunes: false).remarks.blockers.count == new.1)
            #expect(try cluster.plan(signIn + grants).remarks.blockers == [])
        }
    }
}

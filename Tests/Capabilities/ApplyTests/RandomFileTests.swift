import Identities
import SeededRandom
import SignIn
import Testing

@testable import AccessGrants
@testable import Apply

struct RandomFileTests {
    private static let signInSections = [
        ("", ""), ("a.example", "b.example"), ("otp", "pwd"), ("id: c", "id: d"),
        ("id: c", "id: c, groups-claim: roles"),
    ].map { $0.isEmpty ? ModelCluster.signInSection : ModelCluster.signInSection.replacing($0, with: $1) }

    /// - Parameter mayConflict: Whether a grant without approval may overlap an approval of the same grantee.
    private func randomGrants(_ random: inout SplitMix, mayConflict: Bool = false) -> String {
        let people = ["team: ops", #"team: "null: \"é\" #\u200B""#, "person: A@example.org"]
        let others = ["role: APP", "user: app", "github: a/b, branch: main, repository-id: 7"]
        let terms = [
            "", ", require-mfa: true", ", approvers: x", ", approvers: [y, x], approver-person: p, max-duration: 2h",
        ]
        var entries: [String] = []
        for grantee in people + others {
            let isPerson = people.contains(grantee)
            let rights =
                ["read: a/", "write: a/*", "read: 'ssm:p/*'", "write: '*'"] + (isPerson ? ["admin: true"] : [])
            let choices = mayConflict ? terms[...] : Bool.random(using: &random) ? terms.prefix(2) : terms.suffix(2)
            for right in rights where Bool.random(using: &random) {
                entries.append("{\(grantee), \(right)\(isPerson ? choices.randomElement(using: &random) ?? "" : "")}")
            }
        }
        return "grants: [\(entries.shuffled(using: &random).joined(separator: ",\n  "))]"
    }

    @Test(arguments: sampled(1...8 as ClosedRange<UInt64>))
    func exportEqualsTheLastFile(seed: UInt64) throws {
        var random = SplitMix(seed: seed)
        var cluster = try ModelCluster()
        for _ in 0..<5 {
            let text = try #require(Self.signInSections.randomElement(using: &random)) + "\n" + randomGrants(&random)
            try cluster.apply(text)
            #expect(try !cluster.plan(text).hasDifferences)

            let declared = try #require(try ApplyFile("name: main\n" + text, path: "f").grants)
            let expected = try declared.map(cluster.editor.normalized).sorted {
                $0.key.lexicographicallyPrecedes($1.key)
            }
            #expect(cluster.grants == expected)
            let export = ApplyFile(
                name: "main", signIn: cluster.node.signIn, grants: GrantPlan(exporting: cluster.editor).grants)
            #expect(try !cluster.plan(String(export.yaml.trimmingPrefix("name: main\n"))).hasDifferences)
        }
    }

    /// The command repeats the check from an export if the node lacks it.
    @Test(arguments: sampled(1...8 as ClosedRange<UInt64>))
    func `the command and the node find the same defeated approvals`(seed: UInt64) throws {
        var random = SplitMix(seed: seed)
        var cluster = try ModelCluster()
        try cluster.apply(randomGrants(&random))
        let file = try ApplyFile("name: main\n" + randomGrants(&random, mayConflict: true), path: "f")
        let grants = try #require(file.grants)
        let checked = GrantPlanner(grants, file: "main", editor: cluster.editor, changesIdentities: false).plan
        var unchecked = checked
        (unchecked.bypasses, unchecked.remarks.problems) = (nil, [])
        try #require(unchecked.lacksApprovalCheck)
        try unchecked.checkApprovals(among: cluster.grants)
        #expect(unchecked == checked)
    }

    /// A right is a grant with its terms, under the sign-in settings that decide who its grantee is.
    @Test(arguments: sampled(1...4 as ClosedRange<UInt64>), [true, false])
    func `no prefix of a plan gives a new right, and a second run finishes it`(seed: UInt64, keepsSignIn: Bool) throws {
        var random = SplitMix(seed: seed)
        var old = try ModelCluster()
        try old.apply(randomGrants(&random))
        let text = Self.signInSections[keepsSignIn ? 0 : 1 + Int(seed % 4)] + "\n" + randomGrants(&random)
        var new = old
        let steps = try new.apply(text).steps
        let states = [old, new].map { (signIn: $0.node.signIn, grants: $0.grants) }
        let kept = states[0].grants.filter(states[1].grants.contains)
        var interrupted = old
        for step in steps {
            try interrupted.perform(step)
            let allowed = states.filter { $0.signIn == interrupted.node.signIn }.flatMap(\.grants)
            let present = interrupted.grants
            #expect(present.filter { !allowed.contains($0) } == [])
            #expect(kept.filter { !present.contains($0) } == [])
            var resumed = interrupted
            try resumed.apply(text)
            #expect(resumed.grants == states[1].grants)
        }
    }
}

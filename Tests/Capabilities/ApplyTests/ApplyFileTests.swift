import Backups
import CommandLine
import Providers
import Testing

@testable import AccessGrants
@testable import Apply

struct ApplyFileTests {
    @Test(arguments: [
        ("", "line 1: the file declares nothing"), ("grants:", "line 2: 'grants' needs a list"),
        ("grants: []\ngrants: []", "line 3: 'grants' appears twice"),
        ("grants:\n- team: a\n  read: a\n  aprovers: b", "line 5: unknown key 'aprovers'"),
        ("grants:\n- team: a\n  read: a\n  approvers:", "line 5: 'approvers' needs one value"),
        ("grants:\n- {team: a, read: a, approvers: []}", "line 3: 'approvers' takes 1 to"),
        ("grants:\n- {team: a, read: !not a}", "without a tag"), ("grants:\n- team: a", "line 3: a grant needs"),
        ("grants:\n- {role: a, read: a, approvers: b}", "only for a team"),
        ("grants:\n- {team: a, read: a, for: 1h}", "timed grant"),
        ("snapshot-schedule: {every: 1M}", "minutes or months"),
        ("receivers:\n- {name: a, kind: slack, url: SECRET}", "NAME.url"),
        ("receivers:\n- {name: ../SECRET, kind: slack}", "'name' has"),
        ("receivers:\n- {https://h.example/SECRET}", "line 3: unknown key;"),
        ("providers:\n- {issuer: https://a.example, token-file: /SECRET}", "names no path"),
        ("providers:\n- {issuer: https://a.example, ca: /SECRET}", "PEM"),
        ("providers:\n- issuer: https://a.example\n- issuer: https://a.example/", "line 4: provider a.example appears"),
    ])
    func `a mistake names its line, and no secret`(sections: String, expected: String) throws {
        let error = try #require(throws: CommandFailure.self) { try ApplyFile("name: a\n" + sections, path: "f") }
        #expect(error.description.contains(expected) && !error.description.contains("SECRET"))
    }

    @Test func `an export that is cut between lines has no grant with fewer terms`() throws {
        let file = try ApplyFile(
            "name: a\ngrants: [{team: a, read: [a, b], approvers: x, require-mfa: true}]", path: "f")
        let lines = file.yaml.split(separator: "\n")
        let readable = (0...lines.count).compactMap {
            try? ApplyFile(lines.prefix($0).joined(separator: "\n"), path: "f")
        }
        #expect(readable.map(\.grants) == [file.grants?.dropLast(), file.grants])
    }

    @Test(arguments: [
        ("a.example", "b.example"), ("id: c", "id: d"), ("c.example", "d.example"),
        ("otp", "otp, allow-host: b.example"),
        ("}", "}\nproviders: [{issuer: https://a.example, allow-host: b.example}]"),
        ("}", "}\nproviders: [{issuer: https://gitlab.com, keys-url: https://b.example/keys}]"),
    ])
    func `trusting another server needs its own consent`(old: String, new: String) throws {
        let text = ModelCluster.signInSection.replacing(old, with: new)
        #expect(try ModelCluster().plan(text, allowsNewIssuer: false).remarks.blockers.count == 1)
        #expect(try ModelCluster().plan(text).remarks.blockers == [])
    }

    @Test func `a file cannot add hosts to a provider that sends a token file`() throws {
        var cluster = try ModelCluster()
        cluster.node.providers[0].isOnlyForSignIn = false
        cluster.node.providers[0].hasTokenFile = true
        for text in [
            "providers: [{issuer: https://a.example, allow-host: b.example}]",
            ModelCluster.signInSection.replacing("otp", with: "otp, allow-host: b.example"),
        ] { #expect(try cluster.plan(text).remarks.problems.count == 1) }
    }

    @Test(arguments: [("every: 1h, keep: 9", 1), ("every: 1m, keep: 10", 1), ("every: 2h, keep: 10", 0)])
    func `a shorter retention needs --prune`(terms: String, blockerCount: Int) throws {
        var cluster = try ModelCluster()
        cluster.node.schedule = ScheduleSettings(intervalSeconds: 3_600, keptCount: 10, isContinuous: true)
        #expect(try cluster.plan("snapshot-schedule: {\(terms)}", prunes: false).remarks.blockers.count == blockerCount)
    }
}

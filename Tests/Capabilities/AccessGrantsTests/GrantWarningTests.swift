import Access
import State
import Testing

@testable import AccessGrants
@testable import Identities
@testable import SignIn

@Suite("Warnings about grants")
struct GrantWarningTests {
    private static let entra = "login.microsoftonline.com/t/v2.0"

    private func settings(_ issuer: String = "i") -> SignInSettings {
        SignInSettings(issuer: "https://\(issuer)", clientId: "c", publicUrl: "https://c")
    }

    /// - Parameter text: `TEAM RIGHT PATTERN`, and optionally the approving team.
    private func grant(_ text: String) throws -> AccessGrant {
        let words = text.split(separator: " ").map(String.init)
        var grant = AccessGrant(
            id: text, issuer: "i", grantee: .team(words[0]),
            right: try #require(SecretGrant.Access(rawValue: words[1])),
            pattern: try SecretPattern(words[2]))
        grant.approval = words.dropFirst(3).first.map { .init(approvers: $0, maxSeconds: 60, rotatesAfter: false) }
        return grant
    }

    private func person(_ claims: [String: Claims.Value]) throws -> Person {
        try Person(
            token: claims.merging(["sub": .single("s")]) { $1 }, settings: settings(),
            at: Timestamp(millisecondsSince1970: 0))
    }

    private func warnings(aboutNew grant: AccessGrant, among stored: [AccessGrant]) throws -> [String] {
        var identities = AccountIdentities(account: "123456789012", partition: "aws")
        for grant in stored { _ = try identities.putGrant(grant, roleID: "AROAAAAAAAAAAAAAAAAAA", at: 0) }
        let people = try [["t", "all", "some"], ["t", "all"]].map { try person(["groups": .list($0)]) }
        var check = GrantWarnings(identities, settings(), signedIn: people, at: 10)
        return check.warnings(aboutNew: grant)
    }

    @Test(
        "a bypass that the grants do not prove is reported in either order",
        arguments: [
            ("t read a/b x", "all read a/*", true), ("t read a/b x", "all write a/b", true),
            ("t write ssm:/a x", "all admin *", true), ("t read a/*/key x", "all read a/b/*", true),
            ("t read h/ann/k x", "t read h/${aws:userid}/*", true), ("t read a/b x", "all read a/* y", true),
            ("t read a/b x", "all read a/b", true), ("t admin * x", "all admin *", true),
            ("t read a/b x", "some read a/*", false), ("t read a/b x", "all read a/* x", false),
            ("t read a/* x", "all read a/b", false), ("t write a/b x", "all read a/*", false),
            ("t read ssm:/a x", "all read *", false), ("t read a/b x", "all read a/bc*", false),
            ("t admin * x", "all write *", false), ("t read a/b x", "t read a/b y", false),
            ("t read a/b x", "t read a/*", false),
        ])
    func bypass(guarded: String, other: String, isReported: Bool) throws {
        let found = try warnings(aboutNew: grant(guarded), among: [grant(other)])
        #expect(found.count == (isReported ? 1 : 0))
        #expect(try warnings(aboutNew: grant(other), among: [grant(guarded)]) == found)
    }

    @Test("an expired grant bypasses nothing")
    func expired() throws {
        var wider = try grant("all read *")
        wider.expiresAt = 10
        #expect(try warnings(aboutNew: grant("t read a x"), among: [wider]).isEmpty)
    }

    @Test("approvers who cannot answer are reported")
    func approvers() throws {
        #expect(try warnings(aboutNew: grant("t read a sec,sre"), among: []).count == 1)
        var own = AccessGrant(
            id: "g", issuer: "i", grantee: .person(subject: "s"), right: .read, pattern: try SecretPattern("a"))
        own.approval = .init(approvers: [own.grantee], maxSeconds: 60, rotatesAfter: false)
        #expect(try warnings(aboutNew: own, among: []).first?.hasPrefix("Nobody can approve") == true)
    }

    @Test("pasted names are reported, and real ones are not")
    func spelling() {
        let check = GranteeCheck(settings(), signedIn: [])
        func reported(teams: [String], people: [String]) -> Set<Bool> {
            let grantees = teams.map(AccessGrant.Grantee.team) + people.compactMap(AccessGrant.Grantee.init(person:))
            return Set(grantees.map { check.warning(about: $0) != nil })
        }
        #expect(
            reported(
                teams: ["ops ", " ops", "ops\u{A0}", "o\u{200B}ps", "[ops]", "\"ops\"", "ops,", "a;b"],
                people: ["<b@x.org>", "Bob<b@x.org>", "d@x.org,", "d@x.org.", "mailto:d@x.org", "Ann Lee"]) == [true])
        #expect(
            reported(
                teams: ["Domain Admins", "Ops (EU)", "[EU] ops", "/a/b", "cn=ops,ou=groups", "ops@x.org"],
                people: ["o'neil+a@x.org", "auth0|1", "subject:a@b"]) == [false])
    }

    @Test("what a provider never sends is reported, unless a sign-in shows otherwise")
    func providers() throws {
        let address = AccessGrant.Grantee.person(address: "a@x.org")
        let objectID = AccessGrant.Grantee.person(subject: "00000000-0000-0000-0000-000000000001")
        let verified = try person(["email": .single("b@x.org"), "email_verified": .single("true")])
        let unverified = try person(["email": .single("A@x.org")])
        let cases: [(issuer: String, grantee: AccessGrant.Grantee, people: [Person], isReported: Bool)] = [
            (Self.entra, address, [], true), (Self.entra, address, [verified], false), (Self.entra, objectID, [], true),
            (Self.entra, .team("t"), [], false), ("accounts.google.com", .team("t"), [], true),
            ("accounts.google.com", address, [], false), ("i", objectID, [], false),
            ("i", address, [verified, unverified], true), ("i", .person(address: "c@x.org"), [unverified], true),
            ("i", .team("b@x.org"), [verified], true), ("i/application/o/conclave/", address, [], true),
            ("i/application/o/conclave/", address, [verified], false),
        ]
        for (issuer, grantee, people, isReported) in cases {
            let warning = GranteeCheck(settings(issuer), signedIn: people).warning(about: grantee)
            #expect((warning != nil) == isReported, "\(grantee.label) at \(issuer)")
        }
    }
}

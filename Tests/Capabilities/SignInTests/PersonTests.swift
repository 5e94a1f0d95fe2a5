internal import Access
internal import ByteCodec
import Testing

@testable import SignIn
@testable import State

@Suite("Mapping provider claims to a person")
struct PersonTests {
    private var settings = SignInSettings(
        issuer: "https://login.example.org", clientId: "conclave", publicUrl: "https://conclave.example.org")

    private func person(_ token: [String: Claims.Value], userinfo: [String: Claims.Value] = [:]) throws(SignInFailure)
        -> Person
    {
        let token = token.merging(["sub": .single("u-17")]) { given, _ in given }
        return try Person(
            token: token, userinfo: userinfo, settings: settings, at: Timestamp(millisecondsSince1970: 1_000))
    }

    @Test("an email address counts only if the same response marks it verified")
    func email() throws {
        let verified = try person(["email": .single("Alice@Example.org"), "email_verified": .single("true")])
        #expect(verified.name == "alice@example.org" && verified.claims["domain"] == .single("example.org"))
        let mixed = try person(
            ["email": .single("boss@example.org"), "domain": .single("example.org")],
            userinfo: ["email_verified": .single("true")])
        #expect(mixed.email == nil && mixed.claims["domain"] == nil && mixed.name == "u-17")
        for text in ["\u{212A}im@example.org", "a@evil.org@example.org", "@example.org"] {
            #expect(try person(["email": .single(text), "email_verified": .single("true")]).email == nil)
        }
    }

    @Test("a personal Google account has no domain and no company email address")
    mutating func google() throws {
        settings.issuer = "https://accounts.google.com"
        let claims: [String: Claims.Value] = ["email": .single("alice@example.org"), "email_verified": .single("true")]
        let gmail = try person(["email": .single("alice@gmail.com"), "email_verified": .single("true")])
        #expect(try person(claims).email == nil && person(claims).name == "u-17")
        #expect(gmail.email == "alice@gmail.com" && gmail.claims["domain"] == nil)
        #expect(
            try person(claims.merging(["hd": .single("example.org")]) { $1 }).claims["domain"] == .single("example.org")
        )
    }

    @Test("groups come from the configured claim alone, up to a limit")
    mutating func groups() throws {
        settings.groupsClaim = "Roles"
        #expect(try person(["groups": .list(["admins"])]).groups == [])
        #expect(try person([:], userinfo: ["roles": .single("payments")]).groups == ["payments"])
        #expect(try person(["roles": .list((1...500).map(String.init))]).groups.count == 500)
        let tooMany: [String: Claims.Value] = ["roles": .list((1...501).map(String.init))]
        #expect((try? person(tooMany)) == nil)
    }

    @Test("a second factor needs a configured value in the ID token")
    mutating func secondFactor() throws {
        #expect(try !person(["amr": .list(["mfa"])]).hasSecondFactor)
        settings.mfaAmr = ["mfa"]
        settings.mfaAcr = ["gold"]
        #expect(try person(["amr": .list(["pwd", "mfa"])]).hasSecondFactor)
        #expect(try person(["acr": .single("gold")]).hasSecondFactor)
        #expect(try !person(["amr": .list(["gold"])], userinfo: ["acr": .single("gold")]).hasSecondFactor)
    }

    @Test("names that differ only in characters that AWS refuses stay different")
    func names() throws {
        let one = try person(["sub": .single("<b>")])
        let other = try person(["sub": .single(">b<")])
        #expect(one.name.hasPrefix("_b_-") && one.name != other.name)
        #expect(try person(["sub": .single(String(repeating: "x", count: 200))]).name.count == 64)
    }

    @Test("a person round-trips through the encoding")
    func coding() throws {
        let person = try person(["groups": .list(["a", "b"]), "nonce": .single("n"), "team": .single("x")])
        var bytes: [UInt8] = []
        person.write(to: &bytes)
        #expect(try ByteReader.decode(bytes.span.bytes, Person.init(from:)) == person)
        #expect(person.claims["nonce"] == nil)
    }
}

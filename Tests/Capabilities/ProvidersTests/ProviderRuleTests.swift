import HTTPClient
import Testing

@testable import Providers

@Suite("URLs that nodes may fetch for an issuer")
struct ProviderRuleTests {
    private let rule = ProviderRule(
        issuer: "https://login.example.org/realms/staff",
        hosts: ["Keys.example.org", "api.example.org:6443", "[2001:db8::1]:8443"],
        keysURL: "https://own.example.org:444/jwks")

    @Test(arguments: [
        "https://login.example.org", "https://login.example.org:443/any/path?a=b", "https://LOGIN.example.org/keys",
        "https://keys.example.org/",
        "https://api.example.org:6443/openid/v1/jwks", "https://[2001:db8::1]:8443/keys",
        "https://own.example.org:444/jwks",
    ])
    func allowed(url: String) throws { #expect(try rule.requireAllowed(url).target.hasPrefix("/")) }

    @Test(arguments: [
        "", "/keys", "http://login.example.org/keys", "login.example.org/keys", "https://login.example.org:8443/keys",
        "https://api.example.org/",
        "https://own.example.org/jwks", "https://example.org/", "https://sub.login.example.org/",
        "https://login.example.org.example.net/",
        "https://login.example.org./", "https://login.example.org@other.example.net/",
        "https://other.example.net@login.example.org/",
        "https://login.example.org:443@other.example.net/", "https://other.example.net\\@login.example.org/",
        "https://other.example.net#login.example.org", "https://other.example.net?login.example.org",
        "https://login.example.org/a b",
        "https://login.example.org/\r\nHost: other", "https://[2001:db8::1]/keys", "https://192.0.2.1/keys",
        "https://login.example.org/" + String(repeating: "a", count: 1_024),
    ])
    func forbidden(url: String) {
        #expect(#expect(throws: ProviderFailure.self) { try rule.requireAllowed(url) }?.kind == .notAllowed)
    }

    @Test("equivalent issuer URLs share a name and a discovery URL")
    func spellings() {
        #expect(ProviderRule.canonicalName(of: "https://Login.example.org:443/a/") == "login.example.org/a")
        #expect(
            ProviderRule(issuer: "https://i.example/a/").discoveryURL
                == "https://i.example/a/.well-known/openid-configuration")
    }

    @Test(arguments: [
        ProviderRule(issuer: "http://i.example"), ProviderRule(issuer: "https://i.example?a"),
        ProviderRule(issuer: "https://i.example/" + String(repeating: "a", count: 255)),
        ProviderRule(issuer: "https://i.example", hosts: ["*.example"]),
        ProviderRule(issuer: "https://i.example", hosts: ["a.example:0"]),
        ProviderRule(issuer: "https://i.example", hosts: (0...16).map { "h\($0)" }),
        ProviderRule(issuer: "https://i.example", tokenFile: "token"),
        ProviderRule(issuer: "https://i.example", keysURL: "http://i.example/keys"),
        ProviderRule(issuer: "https://i.example", refreshSeconds: 59),
    ])
    func invalidRules(flawed: ProviderRule) {
        #expect(flawed.validationError(allowsShortIntervals: false) != nil)
        #expect(rule.validationError(allowsShortIntervals: false) == nil)
    }
}

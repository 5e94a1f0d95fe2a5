import Encodings
import Testing

@testable import Crypto
@testable import Keyring
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Expiry dates in values and tags")
struct ExpiryValueTests {
    /// A certificate that is valid from 2025-01-01 (as UTCTime) to 2050-01-01 (as GeneralizedTime).
    static let certificateBase64 = """
        MIHFMHmgAwIBAgIBATAFBgMrZXAwDDEKMAgGA1UEAwwBYTAgFw0yNTAxMDEwMDAw
        MDBaGA8yMDUwMDEwMTAwMDAwMFowDDEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAPPI
        Z6duut7C0gqVlP+Rk8zXDTjyEG09SYqUetU5QGaWMAUGAytlcANBAO1qIaNO8m6Z
        hNsGergfLRk04zH6bQZprD6DeTF8etwCkvXuWT5pM9V8s15DMRHBV/sMTH0C3FEO
        iIhxTB6x7As=
        """
    static let certificate = "-----BEGIN CERTIFICATE-----\n\(certificateBase64)\n-----END CERTIFICATE-----\n"

    private func at(_ seconds: Int64) -> Timestamp { Timestamp(millisecondsSince1970: seconds * 1_000) }

    private func token(_ claims: String, header: String = #"{"alg":"HS256"}"#) -> String {
        [header, claims, "signature"].map { Base64URL.encode(Array($0.utf8)) }.joined(separator: ".")
    }

    private func expiry(_ text: String) -> Expiry? {
        Expiry(of: SecretBytes(copying: text.utf8.span.bytes), writtenAt: at(400))
    }

    @Test(
        "the notice period is 30 days, or a third of a short lifetime",
        arguments: [(365, 30), (90, 30), (9, 3), (0, 0), (-5, 0)])
    func notice(lifeDays: Int, noticeDays: Int) {
        let end = StoreFixture.start
        #expect(Expiry(from: end.adding(days: -lifeDays), to: end).warningStart == end.adding(days: -noticeDays))
    }

    @Test("a certificate is found alone, after a broken one, and in JSON")
    func certificates() {
        let inJSON =
            #"{"a":[{"b":""# + Self.certificate.replacing("\n", with: #"\n"#).replacing("/", with: #"\/"#) + #""}]}"#
        for text in [Self.certificate, "-----BEGIN CERTIFICATE-----\nAAAA\n" + Self.certificate, inJSON] {
            #expect(expiry(text) == Expiry(from: at(1_735_689_600), to: at(2_524_608_000)))
        }
    }

    @Test("a truncated certificate has no date, and a corrupted one does not trap")
    func damage() throws {
        let der = try #require(Base64.decodeIgnoringSpareBits(Self.certificateBase64.replacing("\n", with: "")))
        for count in der.indices { #expect(der.prefix(count).withUnsafeBytes { CertificateValidity(der: $0) } == nil) }
        var readable = 0
        for offset in der.indices {
            for byte: UInt8 in [0, 0x7F, 0x80, 0x83, 0xFF] {
                var changed = der
                changed[offset] = byte
                if changed.withUnsafeBytes({ CertificateValidity(der: $0) }) != nil { readable += 1 }
            }
        }
        #expect((1..<der.count * 5).contains(readable))
    }

    @Test("a token's lifetime starts at iat, at nbf, or at the write")
    func tokens() {
        #expect(expiry(token(#"{"iat":100,"nbf":700,"exp":1000}"#))?.warningStart == at(700))
        #expect(expiry(token(#"{"nbf":700,"exp":1e3}"#))?.warningStart == at(900))
        #expect(expiry(" " + token(#"{"exp":1000.0}"#) + "\n")?.warningStart == at(800))
        #expect(expiry(token(#"{"exp":9e999}"#))?.end.millisecondsSince1970 == Timestamp.latestMilliseconds)
        #expect(expiry(token(#"{"exp":-9e999}"#))?.end == at(0))
    }

    @Test("text that only resembles a token has no expiry")
    func noTokens() {
        let good = token(#"{"exp":1000}"#)
        let others = [
            token("{}"), token(#"{"exp":"1000"}"#), token(#"{"exp":1}"#, header: #"{"a":1}"#), good + ".a.b",
            good + " x", "eyJ..", "eyJ", "",
        ]
        for text in others { #expect(expiry(text) == nil) }
    }

    @Test(
        "tags accept the absolute times that commands take",
        arguments: [
            "1970-01-02", "1970-01-02T00:00:00Z", "1970-01-02t00:00:00.123z", "1970-01-02T01:30:00+01:30",
            "1970-01-01T23:00:00-01:00", "1970-01-01T23:59:60Z", "1970-01-02T00:00:00.Z", "1970-01-02 00:00:00 UTC",
            "1970-01-02 01:00:00 +0100", "Jan  2 00:00:00 1970 GMT", "1970-01-02T00:00:00+0000", "0000086400", "@86400",
            "1970-1-2", "1970-01-01T24:00:00Z", "1970-01-02 ",
        ])
    func tags(text: String) { #expect(ExpiryTag(text) == .date(at(86_400))) }

    @Test(
        "invalid tags",
        arguments: [
            "", "Never", "2030-02-30", "####-##-##", "2030-01-01T00:00:00", "2030-01-01 00:00 CST", "01/02/2030",
            "2030", "90d", "1h ago", "today", "yesterday", "2030-9223372036854775807-1", "2030-1-9223372036854775807",
        ])
    func invalidTags(text: String) { #expect(ExpiryTag(text) == .invalid) }

    @Test("a new version has the expiry of its value")
    func newVersion() throws {
        let fixture = try StoreFixture()
        let value = SecretBytes(copying: Self.certificate.utf8.span.bytes)
        let version = fixture.store.secrets.valueCipher.newVersion(
            VersionID("v"), (.string, value), of: SecretReference.of("s").arn, at: fixture.now)
        #expect(version.expiry != nil)
    }
}

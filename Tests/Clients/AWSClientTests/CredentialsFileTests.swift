import Testing

@testable import AWSClient

@testable import Crypto

/// Returns a profile's credentials as `ID SECRET TOKEN`, or nil if it has none.
private func key(_ profile: String, _ text: String) -> String? { key(profile, bytes: Array(text.utf8)) }

private func key(_ profile: String, bytes: [UInt8]) -> String? {
    guard let text = try? TextEncoding.decode(SecretBytes(copying: bytes.span.bytes), repairing: true),
        let found = try? CredentialsFile(text).credentials(of: profile, path: "f")
    else { return nil }
    let secret = found.secret.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    return [found.accessKeyID, secret, found.sessionToken].compactMap { $0 }.joined(separator: " ")
}

@Suite("Credentials files")
struct CredentialsFileTests {
    private static let plain =
        "[default]\naws_access_key_id = AKIA1\naws_secret_access_key = a/b+c=\n[app]\naws_access_key_id=AKIA2\naws_secret_access_key=d\n"

    @Test(
        "common file layouts are parsed",
        arguments: [
            plain,
            plain.split(separator: "\n", omittingEmptySubsequences: false).joined(separator: "\r\n"),
            "\u{FEFF}" + plain,
            "# mine\n; and yours\n\n" + plain + "# [default]\n# aws_access_key_id = old\n",
            "  [ default ]  # the first\n\taws_access_key_id\t=\tAKIA1  # since May\n  AWS_SECRET_ACCESS_KEY =a/b+c=   ; rotated\n\n [profile   app]\n"
                + "region = eu-central-1\ns3 =\n  max_queue_size = 10\naws_access_key_id = AKIA2\naws_secret_access_key = d",
            "[default]\naws_access_key_id = AKIA0\n" + plain,
            plain.replacing(" ", with: "\u{A0}").replacing("\n", with: "\u{A0}\n"),
            plain.replacing("\n", with: "\r"),
            plain.replacing("]", with: "] ; comment").replacing(" = ", with: ": "),
            plain.replacing("[default]", with: "[DEFAULT]") + "[default]",
            plain + "s3 =\n  aws_access_key_id = OTHER\n[default]\nregion = r",
        ])
    func forms(text: String) {
        #expect(key("default", text) == "AKIA1 a/b+c=")
        #expect(key("app", text) == "AKIA2 d")
    }

    @Test("an invisible character anywhere is harmless, or is named", arguments: ["\u{A0}", "\u{200B}", "\u{3000}"])
    func invisibleCharacter(character: String) {
        let text = "[p]\naws_access_key_id = AB\naws_secret_access_key = s3cr3t\n"
        for index in text.indices {
            let bytes = Array((text[..<index] + character + text[index...]).utf8)
            if key("p", bytes: bytes) == "AB s3cr3t" { continue }
            let file = CredentialsFile(SecretBytes(copying: bytes.span.bytes))
            var messages = SectionSettings("p", in: file.config)?.problems.map(\.reason).joined() ?? ""
            do { _ = try file.credentials(of: "p", path: "f") } catch { messages = "\(error)" }
            #expect(messages.contains("invisible character U+") && !messages.contains("s3"), "\(text[..<index])")
        }
    }

    @Test("UTF-16 files from Windows editors are read")
    func utf16() {
        var bytes: [UInt8] = [0xFF, 0xFE]
        for unit in Self.plain.utf16 {
            bytes += [UInt8(truncatingIfNeeded: unit), UInt8(truncatingIfNeeded: unit >> 8)]
        }
        #expect(key("app", bytes: bytes) == "AKIA2 d")
    }

    @Test("temporary credentials have a token")
    func token() {
        #expect(key("t", "[t]\naws_access_key_id=A\naws_secret_access_key=b\naws_session_token=c==\n") == "A b c==")
    }

    @Test(
        "an incomplete key or another profile's key is not returned",
        arguments: [
            "", "[x]", "aws_access_key_id=A\naws_secret_access_key=b",
            "[x]\naws_access_key_id=A\naws_secret_access_key=\n", plain,
        ])
    func nothing(text: String) { #expect(key("x", text) == nil) }
}

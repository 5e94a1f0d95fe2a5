import CommandLine
import Crypto
import Encodings
import HTTPClient
import Testing

@testable import AWSClient
@testable import AgentConfig

private let keyID = "AKIAIOSFODNN7EXAMPLE"
private let secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
private let head = "conclave-app-v1.\(keyID).\(secret)."
private let urls = ["https://a.example.org", "https://b.example.org:8443"]
/// Written by Tests/Clients/support/app_tokens.py, for `urls`, eu-west-1, and a CA with the name Test.
private let golden = """
    \(head)\
    AAlldS13ZXN0LTEAMGh0dHBzOi8vYS5leGFtcGxlLm9yZyxodHRwczovL2IuZXhhbXBsZS5vcmc6ODQ0MwFVMIIBUTCB-KADAgEC\
    AhQ248VUj5q8lEWm4e30KdtFYJlzwDAKBggqhkjOPQQDAjAPMQ0wCwYDVQQDDARUZXN0MB4XDTI3MDEwNTA4MTMzMloXDTM3MDEw\
    MjA4MTMzMlowDzENMAsGA1UEAwwEVGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABOhy_8tezIaHmcDOGCTijZxBlytcq_fp\
    78nXge_gLsmyKUC7BqefoVWdQDwmpbo0viswdrAfW6a9vSq8QV2WfoGjMjAwMA8GA1UdEwEB_wQFMAMBAf8wHQYDVR0OBBYEFMpA\
    Ge-971IIYv6IdAJGSZZTmmIsMAoGCCqGSM49BAMCA0gAMEUCIE8hRxv8-6tco696MJj2EpEZ1qy7iS9__jkt1lsLI0G7AiEA55XQ\
    WQg6HBTfq-A9RiZqSNZZm5We5dj5jcRrj6fmLFN3y8Cz
    """

private func parse(_ text: String) throws(InvalidValue) -> AppToken { try AppToken(parsing: SecretBytes(utf8: text)) }

/// Returns nil if the text is accepted.
private func refusal(of text: String) -> String? {
    do { _ = try parse(text) } catch { return error.reason }
    return nil
}

/// Returns a token with any settings and a correct checksum.
private func token(settings: [UInt8]) -> String {
    let digest = SHA256.hash((Array(head.utf8) + settings).span.bytes)
    return head + Base64URL.encode(settings + digest.bytes.prefix(4))
}

private func fields(_ texts: String...) -> [UInt8] { texts.flatMap { [0, UInt8($0.utf8.count)] + $0.utf8 } }

@Suite("The format of application tokens")
struct AppTokenFormatTests {
    @Test("a token of the specified format is parsed, and encoded to the same text")
    func specifiedFormat() throws {
        let token = try parse(golden)
        #expect(token.accessKeyID == keyID)
        #expect(token.secret.unwipedString == secret)
        #expect(token.region == "eu-west-1")
        #expect(token.endpoints.map(\.url) == urls)
        #expect(token.cas.map(\.commonName) == ["Test"])
        #expect(token.encoded()?.unwipedString == golden)
        #expect(!"\(token) \(String(reflecting: token))".contains(secret))
    }

    @Test("white space around a token is ignored", arguments: [golden + "\n", " \t\(golden)\r\n", "\u{FEFF}" + golden])
    func whiteSpace(text: String) throws { #expect(try parse(text).encoded()?.unwipedString == golden) }

    @Test("every shortened token and every changed character is refused")
    func damage() {
        let bytes = Array(golden.utf8)
        for index in bytes.indices {
            var changed = bytes
            changed[index] = bytes[index] == UInt8(ascii: "A") ? UInt8(ascii: "w") : UInt8(ascii: "A")
            for text in [bytes[..<index], changed[...]].map({ String(decoding: $0, as: UTF8.self) }) {
                #expect(refusal(of: text)?.contains(secret) == false, "at \(index)")
            }
        }
    }

    @Test(
        "a refusal names the mistake",
        arguments: [
            ("", "is empty"), (" \n", "is empty"), ("\"\(golden)\"", "has quotes"), ("'\(golden)'", "has quotes"),
            (secret, "does not begin with"), ("Bearer " + golden, "does not begin with"),
            (golden.replacing("-v1.", with: "-v2."), "newer release"), (golden + "\n" + golden, "is damaged"),
            (golden + String(repeating: "A", count: AppToken.byteCountMax), "is too long"),
        ])
    func reasons(text: String, reason: String) { #expect(refusal(of: text)?.contains(reason) == true) }

    @Test(
        "invalid settings are refused despite a correct checksum",
        arguments: [
            [], fields("eu-west-1"), fields("eu-west-1", ""), fields("", urls[0]),
            fields("eu-west-1", "http://a.example.org"), fields("eu-west-1", urls[0], "no certificate"),
            fields("eu-west-1", urls[0]) + [0], fields("eu-west-1", urls[0]) + [0xFF, 0xFF, 1],
        ] as [[UInt8]])
    func invalidSettings(settings: [UInt8]) { #expect(refusal(of: token(settings: settings)) != nil) }

    @Test("a token needs no CA")
    func withoutCA() throws { #expect(try parse(token(settings: fields("eu-west-1", urls[0]))).cas.isEmpty) }

    @Test("a token that could not be parsed for its length is not encoded")
    func tooLong() throws {
        let token = try parse(golden)
        let large = AppToken(
            accessKeyID: keyID, secret: token.secret, region: token.region, endpoints: token.endpoints,
            cas: Array(repeating: token.cas[0], count: 200))
        #expect(large.encoded() == nil)
    }

    @Test("key IDs are found in a log, also in a token that is cut short")
    func leakedIDs() {
        let other = "AKIAI44QH8DHBEXAMPLE"
        let log = "env={\"T\":\"\(golden)\"}\nT=conclave-app-v1.\(other).wJal...\nconclave-app-v1.AKIA conclave-app-v1."
        #expect(AppToken.accessKeyIDs(in: SecretBytes(utf8: log)) == [keyID, other])
    }
}

/// Reading settings opens no connection.
@Suite("The precedence of application tokens")
struct AppTokenPrecedenceTests {
    private static let awsVariables = [
        "AWS_ACCESS_KEY_ID": "AKIAOTHER", "AWS_REGION": "us-west-2", "AWS_CA_BUNDLE": "/aws.pem", "AWS_PROFILE": "work",
        "AWS_ENDPOINT_URL": "https://s3.example.org", "AWS_ENDPOINT_URL_STS": "https://sts.example.org",
        "AWS_ROLE_ARN": role, "AWS_WEB_IDENTITY_TOKEN_FILE": "/token", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true",
        "CONCLAVE_ENDPOINTS": urls[0] + ",https://c.example.org",
    ]
    private static let role = "arn:aws:iam::123456789012:role/app"

    private func source(
        _ text: String = golden, flags: [String: String] = [:], variables: [String: String] = awsVariables,
        file: String? = nil
    ) throws -> ClientSettingsSource {
        ClientSettingsSource(
            flags: flags, variable: { variables[$0] }, file: try file.map { try AgentConfigFile($0, path: "a.yaml") },
            appToken: AppToken.parse(SecretBytes(utf8: text), origin: AppToken.origin))
    }

    @Test("AWS's variables and the file's connection are ignored", arguments: AWSService.allCases)
    func takenWhole(service: AWSService) throws {
        let file = "endpoint-url: https://d.example.org\nregion: ap-south-1\nca-bundle: /d.pem\nprofile: other\n"
        let source = try source(file: file)
        let settings = try ClientSettings(source)
        #expect(settings.identity == .appToken(try parse(golden)))
        #expect(settings.endpoints(for: service.rawValue).map(\.url) == urls)
        #expect(settings.region == "eu-west-1")
        #expect(settings.caFile == nil && settings.tokenCAs.count == 1)
        #expect(settings.roleARN == nil)
        #expect(settings.isIndependentOfAWS && source.mayFallBackElsewhere && source.warnings.isEmpty)
    }

    @Test("each flag replaces one part", arguments: ["endpoint-url", "region", "ca-bundle", "role-arn"])
    func flags(name: String) throws {
        let values = ["endpoint-url": urls[1], "region": "sa-east-1", "ca-bundle": "/own.pem", "role-arn": Self.role]
        let flags = values.filter { $0.key == name }
        let settings = try ClientSettings(source(flags: flags))
        #expect(settings.identity == .appToken(try parse(golden)))
        #expect(settings.endpoints(for: "sts").map(\.url) == (name == "endpoint-url" ? [urls[1]] : urls))
        #expect(settings.region == flags["region"] ?? "eu-west-1")
        #expect(settings.caFile == flags["ca-bundle"])
        #expect(settings.tokenCAs.isEmpty == (name == "ca-bundle"))
        #expect(settings.roleARN == flags["role-arn"])
    }

    @Test("--profile and --job-token win, also over a damaged token", arguments: ["profile", JobToken.flagName])
    func winningFlags(name: String) throws { #expect(try !source("damaged", flags: [name: "x"]).usesAppToken) }

    @Test("an unusable token selects no other identity", arguments: ["", String(golden.dropLast(9))])
    func unusable(text: String) throws {
        let source = try source(text, flags: ["endpoint-url": urls[0], "region": "eu-west-1"])
        let failure = #expect(throws: CommandFailure.self) { try ClientSettings(source) }
        #expect(failure?.description.hasPrefix("CONCLAVE_APP_TOKEN is ") == true)
        #expect(source.hasClusterSettings)
    }

    @Test("a token beside CONCLAVE_PROFILE is an error")
    func besideProfile() throws {
        let source = try source(variables: ["CONCLAVE_PROFILE": "staging"])
        let failure = #expect(throws: CommandFailure.self) { try ClientSettings(source) }
        #expect(failure?.description.contains("both select credentials") == true)
    }
}

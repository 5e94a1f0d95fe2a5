import CommandLine
import Crypto
import Encodings
import FoundationEssentials
import JSON
import Testing

@testable import AWSClient
@testable import HTTPClient

@Suite("Sessions of aws login")
struct LoginTests {
    private func token(_ key: ES256Key, id: String = "ASIA") throws -> LoginToken {
        let claims = Base64URL.encode(Array(#"{"sub":"arn:aws:sts::123456789012:assumed-role/r/n"}"#.utf8))
        let text = """
            {"accessToken":{"accessKeyId":"\(id)","secretAccessKey":"s","sessionToken":"t"},"expiresIn":900,"refreshToken":"r","idToken":"e30.\(claims)."}
            """
        let answer = try JSONReader.read(text.utf8.span.bytes, secretMembers: LoginToken.secretMembers)
        return try #require(LoginToken(answer: answer, clientID: "c", key: key, at: 0))
    }

    @Test(
        "AWS endpoints are refused",
        arguments: [
            "us-east-1.signin.aws.amazon.com", "STS.amazonaws.com.", "sts.cn-north-1.amazonaws.com.cn",
            "signin.eu-west-1.api.aws",
        ])
    func refusesAWS(host: String) throws {
        let endpoint = try APIEndpoint.parse("https://\(host)")
        #expect(throws: ClientFailure.self) { try SignInClient(endpoint, caFile: nil) }
    }

    @Test(
        "customer hosts on AWS and lookalike names are allowed",
        arguments: [
            "c-1.elb.eu-west-1.amazonaws.com", "ec2-1-2-3-4.compute-1.amazonaws.com", "notamazon.com", "aws.example",
        ])
    func allowsCustomerHosts(host: String) { #expect(!AWSHost.isAWS(host)) }

    @Test("every SDK's expiry format is parsed", arguments: ["00:15:00Z", "00:15:00.123456789Z", "01:15:00+01:00"])
    func expiry(time: String) throws {
        let text = try token(.generate()).cacheFileContent.unwipedString.replacing("00:15:00Z", with: time)
        #expect(LoginToken(cached: SecretBytes(utf8: text))?.credentials.expiry == 900)
    }

    @Test("a late renewal undoes neither a new sign-in nor a sign-out")
    func lateRenewal() async throws {
        let directory = FileManager.default.temporaryDirectory.path + "/login-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let cache = LoginCache(sessionARN: "s", directory: directory + "/cache")
        let key = try ES256Key.generate()
        try await cache.write(token(key))
        try await cache.update(token(key, id: "RENEWED"))
        try await cache.update(token(.generate(), id: "FORMER"))
        #expect(try await cache.read(advice: "")?.credentials.accessKeyID == "RENEWED")
        try await cache.remove()
        try? await cache.update(token(key))
        #expect(try await cache.read(advice: "") == nil)
    }

    @Test("signatures have 64 bytes, even when r or s has leading zeros")
    func signatures() throws {
        let key = try ES256Key(pem: ES256Key.generate().pem())
        let verifier = try #require(VerifyingKey(curve: .p256, x: key.x, y: key.y))
        for byte in UInt8.min ... .max {
            let message = [byte]
            let isAccepted = verifier.isValidSignature(try key.sign(message), of: message.span.bytes, hash: .sha256)
            #expect(isAccepted)
        }
    }
}

import AWSClient
import CommandLine
import Crypto
import NIOHTTP1
import Testing

@testable import HTTPClient
@testable import S3

struct S3Tests {
    private func settings(_ flags: [String: String], _ variables: [String: String] = [:]) throws -> S3Settings {
        try S3Settings(SettingsSource(flags: flags), variable: { variables[$0] })
    }

    private let key = ["s3-credentials-file": "key"]
    private let pod = [
        "AWS_ROLE_ARN": "arn:aws:iam::123456789012:role/a", "AWS_WEB_IDENTITY_TOKEN_FILE": "token",
        "AWS_REGION": "eu-west-1",
    ]

    @Test func anAddressHasABucketAndAPrefix() throws {
        #expect(try S3Address.parse("s3://bucket/a b/ü/").key(of: "name") == "a b/ü/name")
        #expect(try S3Address.parse("s3://bucket/").key(of: "name") == "name")
        #expect(try S3Address.parse("s3://bucket").object == nil)
        let object = try #require(try S3Address.parse("s3://bucket/a/b").object)
        #expect(object.folder.description == "s3://bucket/a" && object.name == "b")
    }

    @Test(arguments: [
        "", "s3://", "s3:///a", "bucket/a", "s3://id:key@bucket", "s3://bucket//a", "s3://bucket/../a",
        "s3://bucket/a\nb", "s3://...",
    ])
    func invalidAddressesAreRefused(text: String) {
        #expect(throws: InvalidValue.self) { try S3Address.parse(text) }
    }

    @Test(arguments: [
        ("backups", "eu-west-1", "https://backups.s3.eu-west-1.amazonaws.com"),
        ("a.backups", "eu-west-1", "https://s3.eu-west-1.amazonaws.com/a.backups"),
        ("backups", "cn-north-1", "https://backups.s3.cn-north-1.amazonaws.com.cn"),
        ("backups", "eusc-de-east-1", "https://backups.s3.eusc-de-east-1.amazonaws.eu"),
    ])
    func awsBucketsWithoutDotsUseVirtualHostedURLs(bucket: String, region: String, expected: String) throws {
        let location = try settings(key.merging(["s3-region": region]) { $1 }).location(of: bucket)
        #expect(location.endpoint.url + location.path == expected)
    }

    @Test func anEKSPodNeedsNoSettings() throws {
        let signIn = try settings([:], pod).credentialSettings
        #expect(signIn.endpoint.url == "https://sts.eu-west-1.amazonaws.com")
        #expect(signIn.identity == .webIdentity(tokenFile: "token") && signIn.roleARN == pod["AWS_ROLE_ARN"])
        #expect(try settings(key, pod).credentialSettings.roleARN == nil)
    }

    @Test func credentialsForAnotherServerAreNotSentToS3() throws {
        let variables = pod.merging(["AWS_ENDPOINT_URL": "https://conclave.example.org"]) { $1 }
        #expect(throws: CommandFailure.self) { try settings([:], variables) }
        #expect(throws: CommandFailure.self) { try settings(["s3-endpoint-url": "https://s3.example.org"], variables) }
        #expect(try settings(["s3-endpoint-url": "https://conclave.example.org"], variables).region == "eu-west-1")
    }

    @Test func aRegionCannotNameAnotherHost() {
        #expect(throws: CommandFailure.self) { try settings(key.merging(["s3-region": "example.org:443"]) { $1 }) }
    }

    @Test func onlyTheRequestedRangeIsAccepted() {
        func size(_ range: String?) -> Int? {
            S3Folder.byteCount(
                of: ClientResponse(status: 206, body: SecretBytes(utf8: "abc"), contentRange: range), from: 5)
        }
        #expect(size("bytes 5-7/20") == 20)
        #expect([nil, "bytes 0-2/20", "bytes 5-8/20", "bytes 5-7/*"].compactMap(size).isEmpty)
    }

    @Test func anErrorBodyWithStatus200CountsOnlyForPOST() {
        let answer = ClientResponse(status: 200, body: SecretBytes(utf8: "  <Error><Code>InternalError</Code></Error>"))
        #expect(S3Client.refusal(in: answer, to: .POST)?.isRetryable == true)
        #expect(S3Client.refusal(in: answer, to: .GET) == nil)
    }
}

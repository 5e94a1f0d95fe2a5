import Crypto
import State
import Testing

@testable import Secrets

@Suite struct FingerprintTests {
    /// Nodes of different releases compare it in `apply`.
    @Test func `the fingerprint of access attributes keeps its encoding`() throws {
        let arn = SecretARN(
            partition: "aws", region: "r", account: .nobody, name: try #require(SecretName("s" as String)),
            suffix: .random())
        let attributes = SecretAccessAttributes(
            arn: arn, primaryRegion: "r", type: "t", tags: [], policy: "{}", rotationFunction: "f")
        let encoding: [UInt8] = [1, 114, 1, 1, 116, 0, 1, 2, 123, 125, 1, 102]
        let expected = SHA256.hash(encoding.span.bytes)
        #expect(attributes.fingerprint == expected)
    }
}

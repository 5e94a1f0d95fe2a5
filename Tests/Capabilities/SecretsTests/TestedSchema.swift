import ByteCodec
import Keyring

@testable import SecretsManagerSupport
@testable import State
@testable import StateSupport

extension Schema {
    /// Secrets, with the capabilities that observe them.
    static let tested = Schema.secretsManager()
}

extension StoreFixture {
    convenience init(keyring: Keyring = .forTesting(), layout: FeatureLevel = .newest) throws {
        try self.init(keyring: keyring, layout: layout, schema: .tested)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

extension Outcome {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

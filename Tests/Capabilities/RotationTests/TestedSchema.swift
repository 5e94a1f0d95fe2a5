import ByteCodec
import Keyring

@testable import SecretsManagerSupport
@testable import State
@testable import StateSupport

extension Schema {
    /// Rotation, with the other capabilities that observe secrets.
    static let tested = Schema.secretsManager()
}

extension StoreFixture {
    convenience init(keyring: Keyring = .forTesting()) throws {
        try self.init(keyring: keyring, schema: .tested)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

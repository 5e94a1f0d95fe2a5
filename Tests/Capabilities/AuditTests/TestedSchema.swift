import ByteCodec
import KMS
import Keyring
import Secrets

@testable import State
@testable import StateSupport

extension Schema {
    /// Secrets serve as sample data.
    static let tested = Schema([KMSState.description, SecretsState.description(observers: [])])
}

extension StoreFixture {
    convenience init(keyring: Keyring = .forTesting()) throws {
        try self.init(keyring: keyring, schema: .tested)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

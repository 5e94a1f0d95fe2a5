import ByteCodec
import Keyring

@testable import Standby
@testable import SecretsManagerSupport
@testable import State
@testable import StateSupport

extension Schema {
    /// Replicas and standby regions, with the other capabilities that observe secrets.
    static let tested = Schema.secretsManager(and: [StateDescription(commands: StandbyRegistry.commands)])
}

extension StoreFixture {
    convenience init(keyring: Keyring = .forTesting(), scope: ARNScope = StoreFixture.scope) throws {
        try self.init(keyring: keyring, scope: scope, schema: .tested)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

extension Outcome {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

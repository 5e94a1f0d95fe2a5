import ByteCodec
import Keyring
import LMDB

@testable import Operator
@testable import State
@testable import conclave

extension Schema {
    /// The schema that the executable uses.
    static let shipped = Conclave.schema
}

// MARK: Convenience initializers that use the shipped schema

extension StateStore {
    convenience init(environment: Environment, keyring: Keyring, scope: ARNScope) throws {
        try self.init(environment: environment, keyring: keyring, scope: scope, schema: .shipped)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .shipped) }
}

extension Outcome {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .shipped) }
}

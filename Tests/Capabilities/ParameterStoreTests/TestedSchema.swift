import ByteCodec
import KMS
import Secrets

@testable import ParameterStore
@testable import State
@testable import StateSupport

extension Schema {
    /// Parameters, with the capabilities that they build on.
    static let tested = Schema([
        KMSState.description, SecretsState.description(observers: []), ParameterState.description(observers: []),
    ])
}

extension StoreFixture {
    convenience init() throws {
        try self.init(schema: .tested)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

internal import API
internal import NIOCore

extension Service {
    /// The console's part of the service `conclave`, which has what AWS has no calls for.
    static let conclaveCluster = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [DescribeCluster.self], writes: .behindBarrier,
        recorded: RecordedParameters(""), secretMembers: [], components: [ClusterDescriber.self])
}

/// Gives ``DescribeCluster`` its answer. One for each node.
final class ClusterDescriber: Component {
    fileprivate let describe: @Sendable () async throws -> [UInt8]

    /// - Parameter describe: Makes the JSON of a ``ClusterDescription``.
    init(describe: @escaping @Sendable () async throws -> [UInt8]) { self.describe = describe }

    func everySecond() {}
}

/// The nodes and the paired regions, as the node that is asked sees them now.
///
/// Only the decision about the caller needs a majority, and as a ``StaleRead`` not even that.
enum DescribeCluster: Operation {
    static let name = "DescribeCluster"
    static let cost = CostClass.status
    static let isReadOnly = true

    struct Input: InputStructure {
        init(reading members: inout Members) {}
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<[UInt8]> {
        let describer = call.services.state.component(ClusterDescriber.self)
        return .later(call.eventLoop.makeFutureWithTask { try await describer.describe() })
    }

    static func encode(_ output: [UInt8], _ call: Call) -> ByteBuffer { ByteBuffer(bytes: output) }
}

internal import API
internal import NIOCore

extension Service {
    /// The console's part of the service `conclave`, which holds the operations that AWS has no equivalent for.
    static let conclaveCluster = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [DescribeCluster.self],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters(""), secretMembers: [], requiredComponents: [ClusterDescriber.self])
}

/// Produces the answer for ``DescribeCluster``. Each node has one instance.
final class ClusterDescriber: Component {
    fileprivate let describe: @Sendable () async throws -> [UInt8]

    /// - Parameter describe: Returns a ``ClusterDescription`` as JSON.
    init(describe: @escaping @Sendable () async throws -> [UInt8]) { self.describe = describe }

    func everySecond() {}
}

/// Describes the nodes and the paired regions as the answering node sees them now.
///
/// Only authorizing the caller needs a quorum, and a ``StaleRead`` skips even that.
enum DescribeCluster: Operation {
    static let name = "DescribeCluster"
    static let worksOnOutdatedData = true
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

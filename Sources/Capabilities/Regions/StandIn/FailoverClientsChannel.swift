internal import ByteCodec
internal import Crypto
internal import NIOCore
internal import RegionLinks
internal import Replicas
internal import State

/// Tells a region which of its clients this one serves, since removing a rule there would refuse them here. The
/// request is a ``FailoverClients``, and the response is empty.
struct FailoverClientsChannel: DeliveryChannel {
    static let kind = Delivery.Kind.failoverClients

    private let region: String
    private let store: StateStore
    private var sentClients = FailoverClients()

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        store = localCluster.store
    }

    mutating func nextRequest() throws -> SecretBytes? {
        let clients = try store.standby.failoverClients(servedBy: .local, of: region)
        guard clients != sentClients else { return nil }
        sentClients = clients
        var bytes: [UInt8] = []
        bytes.write(clients)
        return bytes.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    func handleResponse(_ response: ByteBuffer) {}

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    )
        async throws -> ByteBuffer
    {
        let clients = try FailoverClients(decoding: request.bytes)
        guard try clients != localCluster.store.standby.failoverClients(servedBy: .remote, of: region)
        else { return ByteBuffer() }
        let command = StandInCommand.storeRemoteClients(region: region, session: session, clients)
        if let refusal = RegionRefusal(try await localCluster.handle.proposeAndWait(Command(command))) { throw refusal }
        return ByteBuffer()
    }
}

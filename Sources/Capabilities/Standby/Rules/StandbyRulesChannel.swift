internal import ByteCodec
internal import Crypto
internal import NIOCore
internal import RegionLinks
internal import Replicas
internal import State

/// Announces this region's rules to their standby, at the start of a session and whenever they change. The response is
/// empty.
struct StandbyRulesChannel: DeliveryChannel {
    static let kind = Delivery.Kind.standbyRules

    private let region: String
    private let store: StateStore
    private var announcedRules: [StandbyRule]?

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        store = localCluster.store
    }

    mutating func nextRequest() throws -> SecretBytes? {
        let rules = try store.standby.records(.outgoing).first { $0.region == region }?.rules ?? []
        guard rules != announcedRules else { return nil }
        announcedRules = rules
        var bytes: [UInt8] = []
        bytes.write(list: rules)
        return bytes.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    func handleResponse(_ response: ByteBuffer) {}

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    )
        async throws -> ByteBuffer
    {
        let rules = try ByteReader.decode(request.bytes) { reader throws(DecodingFailure) in try reader.standbyRules() }
        let storedRules = try localCluster.store.standby.records(.incoming).first { $0.region == region }?.rules ?? []
        guard rules != storedRules else { return ByteBuffer() }
        let command = StandbyCommand.storeIncomingRules(region: region, session: session, rules)
        if let refusal = RegionRefusal(try await localCluster.handle.proposeAndWait(.standby(command))) {
            throw refusal
        }
        return ByteBuffer()
    }
}

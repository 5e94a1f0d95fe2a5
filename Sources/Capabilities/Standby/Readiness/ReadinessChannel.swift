internal import Crypto
internal import NIOCore
internal import RegionLinks
internal import Replicas
internal import State

/// Sends this region's ``RegionFacts`` whenever ``ReadinessReporter`` has stored them. The response is empty.
struct ReadinessChannel: DeliveryChannel {
    static let kind = Delivery.Kind.readiness

    private let region: String
    private let localCluster: LocalClusterContext
    private var sentFacts: StoredFacts?
    private var nextPollAt: ContinuousClock.Instant

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        nextPollAt = localCluster.runtime.now
    }

    mutating func nextRequest() throws -> SecretBytes? {
        guard localCluster.runtime.now >= nextPollAt else { return nil }
        nextPollAt = localCluster.runtime.now + .milliseconds(500)
        // Skips old facts, such as those from before a restart, since the receiver dates facts by their arrival.
        guard let row = try localCluster.store.get(StoredFacts.key(.local, of: region)), row != sentFacts,
            row.ageSeconds(at: localCluster.clock()) <= StoredFacts.refreshSeconds
        else { return nil }
        sentFacts = row
        return row.json.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    func handleResponse(_ response: ByteBuffer) {}

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    )
        async throws -> ByteBuffer
    {
        let json = request.withUnsafeBytes { [UInt8]($0) }
        guard json.count <= RegionFacts.byteCountMax else { throw RegionRefusal.malformed }
        let command = ReadinessCommand(region: region, session: session, json: json)
        if let refusal = RegionRefusal(try await localCluster.handle.proposeAndWait(Command(command))) { throw refusal }
        return ByteBuffer()
    }
}

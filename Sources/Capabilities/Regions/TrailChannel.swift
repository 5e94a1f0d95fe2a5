package import Audit
internal import Crypto
internal import LMDB
internal import NIOCore
internal import Operator
internal import ParameterStore
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import State

/// Carries the questions about the other region's audit trail, and their answers. Both are JSON, which ``RegionTrails``
/// writes and reads.
struct TrailChannel: DeliveryChannel {
    static let kind = Delivery.Kind.trail
    static let access = ChannelAccess.whilePaused

    private let region: String
    private let queue: RegionQuestionQueue
    private var sentID: UInt64 = 0

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        queue = localCluster.component(RegionTrails.self).queue
    }

    mutating func nextRequest() -> SecretBytes? {
        guard let question = queue.nextQuestion(for: region) else { return nil }
        sentID = question.id
        return question.json.withUnsafeBytes { SecretBytes(copying: $0) }
    }

    func handleResponse(_ response: ByteBuffer) { queue.receive(Array(response.readableBytesView), to: sentID) }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    )
        async throws -> ByteBuffer
    {
        let json = request.withUnsafeBytes { [UInt8]($0) }
        return ByteBuffer(bytes: try await localCluster.component(RegionTrails.self).answer(json, from: region))
    }
}

extension ReplicasCapability: RegionSharingSource {
    package func promotionTime(from region: String) throws -> Int64? {
        try node.store.replicas.region(region)?.lastPromotion?.at.millisecondsSince1970
    }

    package func regionSharing(itemCountMax: Int) throws -> [RegionSharing] {
        let store = node.store
        let names = try store.replicas.regions().map(\.region.name)
        guard !names.isEmpty else { return [] }
        var regions = Dictionary(uniqueKeysWithValues: try names.map { ($0, try accountsAndRules(sharedWith: $0)) })
        try store.environment.read { txn in
            var itemCount = 0
            try store.scan(ReplicationRow.all, in: txn) { _, row in
                itemCount += 1
                guard itemCount <= itemCountMax else {
                    for name in names { regions[name]?.names.formUnion(RegionSharing.Names.all) }
                    return .stop
                }
                let item = RegionSharing.Names(row.resource)
                for region in row.replication.otherRegions { regions[region]?.names.insert(item) }
                if let home = row.replication.primaryRegion { regions[home]?.homeNames.insert(item) }
                return .continue
            }
        }
        return names.compactMap { regions[$0] }
    }

    private func accountsAndRules(sharedWith region: String) throws -> RegionSharing {
        let store = node.store
        var sharing = RegionSharing(region: region, promotedAt: try promotionTime(from: region))
        if let home = try store.sharedAccounts.home(), home.includes(region) {
            let accounts =
                home.region == store.scope.region || home.isTakenOver
                ? try store.accounts()
                : try store.sharedAccounts.syncStates().filter { $0.syncState == .follows }.map(\.account)
            sharing.accounts = accounts.map(\.description)
            sharing.isHomeOfAccounts = home.region == region
        }
        for record in try store.standby.records(.outgoing) + store.standby.records(.incoming)
        where record.region == region {
            for rule in record.rules {
                sharing.names.formUnion(
                    RegionSharing.Names.underRule(prefix: rule.prefix, account: rule.account?.description))
            }
        }
        return sharing
    }
}

extension RegionSharing.Names {
    fileprivate init(_ resource: ReplicatedResource) {
        let text =
            switch resource {
            case .secret(let key, _): key.name.rawValue
            case .parameter(let id, _): "ssm:" + id.name.path
            }
        self.init(account: resource.account.description, text: text)
    }
}

extension SecretReplication {
    /// The other regions that have the item, or had it before a promotion.
    fileprivate var otherRegions: [String] {
        switch self {
        case .primary(let replicas, let former): replicas.map(\.region) + [former?.region].compactMap(\.self)
        case .replica(let origin): [origin.region] + origin.otherReplicas.map(\.region)
        case .takenOver(let successor, _): [successor.region]
        }
    }
}

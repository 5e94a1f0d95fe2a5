package import ByteCodec
package import LMDB
package import State

/// Changes what this region knows and does as a stand-in (regions.md R38 and R39). The mutation's account is ignored.
package enum StandInCommand: Equatable, Sendable {
    /// Adds clients that a node of this cluster has served for the region.
    case addClients(region: String, FailoverClients)
    /// Stores the clients that the region has served for this one.
    case storeRemoteClients(region: String, session: UInt64, FailoverClients)
    /// Pairs with a new cluster in place of the lost one of the same name. Fails with ``StoreFailure/expired`` unless
    /// this region has taken over from the cluster `lostClusterID`.
    case replaceCluster(Region, ConfiguredEndpoints, lostClusterID: String)
}

/// Encoded as `60 | case | members`.
extension StandInCommand: StandbyStateCommand {
    package static let tags = [60]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .addClients(region: try reader.regionName(), try reader.read())
        case 2:
            self = .storeRemoteClients(region: try reader.regionName(), session: try reader.number(), try reader.read())
        case 3:
            self = .replaceCluster(
                try reader.read(), try reader.read(), lostClusterID: try reader.text(max: StateLimits.clusterIDBytesMax)
            )
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .addClients(let region, let clients):
            bytes.write(UInt8(1))
            bytes.write(region)
            bytes.write(clients)
        case .storeRemoteClients(let region, let session, let clients):
            bytes.write(UInt8(2))
            bytes.write(region)
            bytes.write(session)
            bytes.write(clients)
        case .replaceCluster(let region, let endpoints, let lostClusterID):
            bytes.write(UInt8(3))
            bytes.write(region)
            bytes.write(endpoints)
            bytes.write(lostClusterID)
        }
    }

    package var requiresConfirmedTime: Bool { false }
    /// A refusal would end the delivery session, which also carries revocations.
    package var lowDiskExemption: Revocation? { if case .storeRemoteClients = self { .pairedLink } else { nil } }

    package func effects(in schema: Schema) -> CommandEffects {
        guard case .replaceCluster(let region, _, _) = self else { return .none }
        return RegionCommand.removeRegion(region: region.name).effects(in: schema)
    }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .addClients(let region, let clients):
            _ = try transition.requireRegion(region, in: txn)
            let key = FailoverClients.key(servedBy: .local, of: region)
            let stored = try transition.store.get(key, in: txn)?.all ?? []
            try transition.put(FailoverClients(stored + clients.all), at: key, in: &txn)
        case .storeRemoteClients(let region, let session, let clients):
            try transition.requireCurrentSession(session: session, of: region, in: txn)
            try transition.put(clients, at: FailoverClients.key(servedBy: .remote, of: region), in: &txn)
        case .replaceCluster(let region, let endpoints, let lostClusterID):
            try transition.replaceCluster(lostClusterID, with: region, endpoints, in: &txn)
        }
        return .done
    }
}

extension Transition {
    /// Forgets all that the lost cluster has reported, and keeps all that failover calls depend on: the takeover, this
    /// region's rules, the shared accounts and the items' replicas. The new cluster thus looks like one that has lost
    /// its data, and its first session queues everything for it.
    fileprivate mutating func replaceCluster(
        _ lostClusterID: String, with region: Region, _ endpoints: ConfiguredEndpoints, in txn: inout WriteTransaction
    ) throws {
        let name = region.name
        let lost = try requireRegion(name, in: txn)
        let ownRules = try store.standby.record(.outgoing, of: name, in: txn)
        guard lost.region.clusterID == lostClusterID, try store.standby.isPromoted(from: name, in: txn) else {
            throw StoreFailure.expired
        }
        if let other = try store.replicas.regions(in: txn).first(where: { $0.region.clusterID == region.clusterID }) {
            throw RegionFailure.regionTaken(other.region.name).asFailure
        }
        if try store.standby.activeSwitchOver(in: txn)?.target == name {
            throw SwitchOverFailure.inProgress(target: name).asFailure
        }
        try forgetCluster(of: name, in: &txn)
        try save(ownRules, .outgoing, in: &txn)
        try save(
            RegionRecord(region: region, configuredEndpoints: endpoints, lastPromotion: lost.lastPromotion), in: &txn)
        try startCheckpoints(to: name, in: &txn)
        if try store.sharedAccounts.home(in: txn)?.region == store.scope.region,
            try store.standby.sharesAccounts(with: name, in: txn)
        {
            try markAllAccountsPending(for: [name], in: &txn)
        }
    }
}

internal import RegionLinks
internal import Replicas
internal import Standby
internal import State

/// Asks another region whether it has taken over, which a returning region hears only after some seconds.
extension RegionHandler {
    /// How long a region that cannot be dialled may take to announce its takeover, once it is known to be linked.
    private static let announcementTimeout = Duration.seconds(3)
    /// How long replication may take to resume after a restart, and so to bring the first announcement.
    private static let resumptionTimeout = Duration.seconds(10)

    enum TakeoverKnowledge {
        /// The region has not taken over, or its announcement has arrived.
        case current
        /// The region says that it has taken over, and its announcement is still missing.
        case pending
        /// The region has neither answered nor announced a takeover.
        case unknown
    }

    /// Waits for the announcement of a takeover that `region` reports, so that a rejoin finds something to do.
    func waitForAnnouncedTakeover(by region: String) async throws -> TakeoverKnowledge {
        let store = localCluster.store
        guard let record = try store.replicas.region(region),
            let question = try await questionForUnknownTakeover(by: region)
        else { return .current }
        guard let answer = try await hasTakenOver(record.region, anyOf: question) else { return .unknown }
        guard answer else { return .current }
        let timeout = try store.replicas.deliveryPermission(to: region).isAllowed ? Self.resumptionTimeout : .zero
        let isAnnounced = try await localCluster.wait(for: timeout) { try isKnownTakeover(by: region) }
        return isAnnounced ? .current : .pending
    }

    func isKnownTakeover(by region: String) throws -> Bool {
        let store = localCluster.store
        return try store.replicas.takenOverCountByRegion()[region] != nil
            || store.standby.hasUndeliveredTakeover(by: region)
    }

    /// Returns what `region` may have taken over without this region knowing yet. Nil in a plain standby, whose
    /// promotion thus never waits for the lost region.
    func questionForUnknownTakeover(by region: String) async throws -> TakeoverQuestion? {
        let store = localCluster.store
        // A copy's roles are as old as its backup.
        guard try store.timeline().isActive, try !isKnownTakeover(by: region) else { return nil }
        let question = try await localCluster.runtime.runBlocking {
            try store.standby.takeoverQuestion(for: region, after: 0, includingAccounts: true).question
        }
        return question.isEmpty ? nil : question
    }

    /// Returns nil if the region neither answers nor announces a takeover.
    func hasTakenOver(_ region: Region, anyOf question: TakeoverQuestion) async throws -> Bool? {
        if !region.endpoints.isEmpty {
            let dialer = RegionDialer(localCluster: localCluster, region: region, group: group)
            // Error ignored: if the region cannot be asked, only its announcement can tell.
            if let answer = try? await dialer.hasRegionTakenOver(anyOf: question) {
                return try answer || isKnownTakeover(by: region.name)
            }
        }
        let isAnnounced = try await localCluster.wait(for: Self.announcementTimeout) {
            try isKnownTakeover(by: region.name)
        }
        return isAnnounced ? true : nil
    }
}

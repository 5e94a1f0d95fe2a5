import ByteCodec
import Crypto
import Keyring
package import LMDB
import Requests
import Secrets
package import State

/// Applies the commands that manage paired regions.
extension Transition {
    mutating func execute(_ command: RegionCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .createToken(let key, let expiresAt): try createToken(key, expiresAt: expiresAt, in: &txn)
        case .pair(let region, let token, let configuredEndpoints):
            try pair(try preservingStoredCABundle(region, in: txn), token: token, configuredEndpoints, in: &txn)
        case .setPaused(let isPaused, let region): try updateRegion(region, in: &txn) { $0.isPaused = isPaused }
        case .setEndpoints(let endpoints, let region):
            try updateRegion(region, in: &txn) { $0.region.endpoints = endpoints }
        case .setMembers(let members, let region):
            try updateRegion(region, in: &txn) { if members.isNewer(than: $0.members) { $0.members = members } }
        case .setLevel(let level, let region): try setLevel(level, ofRegion: region, in: &txn)
        case .removeRegion(let region): try remove(region: region, in: &txn)
        case .beginPromotion(let region, let number): try beginPromotion(from: region, epoch: number, in: &txn)
        case .accounts(let command): try execute(command, in: &txn)
        case .createSecret(let command, let request): try createSecret(command, with: request, in: &txn)
        case .addReplicas(let secret, let request): try addReplicas(of: secret, request, in: &txn)
        case .removeReplicas(let secret, let regions): try removeReplicas(of: secret, in: regions, in: &txn)
        case .promote(let secret): try promote(secret, takingOver: false, in: &txn)
        case .takeOver(let secret): try promote(secret, takingOver: true, in: &txn)
        case .rejoin(let region): try rejoin(region, keepingHistory: false, in: &txn)
        case .rejoinAsPlanned(let region, let plan, let keepsHistory):
            try rejoin(region, as: plan, keepingHistory: keepsHistory, in: &txn)
        case .rejoinEndingSessions(let region, let plan, let keepsHistory):
            try rejoinEndingSessions(region, as: plan, keepingHistory: keepsHistory, in: &txn)
        case .restoreReplaced(let secret): try restoreReplaced(secret, in: &txn)
        case .settleAccounts(let region, let accounts): try settle(accounts, region: region, in: &txn)
        case .beginSession(let region): try beginSession(from: region, in: &txn)
        case .setHistoryID(let region, let history): try setHistoryID(of: region, to: history, in: &txn)
        case .deliver(let region, let session, let copies):
            try receive(copies, from: region, session: session, in: &txn)
        case .settleDeliveries(let region, let settlements): try settle(settlements, region: region, in: &txn)
        }
    }

    // MARK: Pairing

    private mutating func createToken(_ key: Digest, expiresAt: Timestamp, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        let tokens = try store.rows(RegionTokenRecord.all, in: txn)
        let expired = tokens.filter {
            $0.expiresAt.adding(milliseconds: StateLimits.joinTokenRetentionMilliseconds) <= mutation.at
        }
        guard tokens.count - expired.count < StateLimits.regionTokensMax else {
            throw RegionFailure.tooManyTokens.asFailure
        }
        for token in expired { try delete(token.rowKey, in: &txn) }
        try put(RegionTokenRecord(key: key, expiresAt: expiresAt), at: RegionTokenRecord.key(of: key), in: &txn)
        return .done
    }

    private mutating func pair(
        _ region: Region, token: Digest?, _ configuredEndpoints: ConfiguredEndpoints?, in txn: inout WriteTransaction
    ) throws -> Outcome {
        guard region.name != store.scope.region else { throw RegionFailure.ownRegion.asFailure }
        let existingRecord = try store.replicas.region(region.name, in: txn)
        if let token {
            var tokenRecord = try requireToken(token, validFor: region, existingRecord, in: txn)
            // The token is used, so this is a retry after a lost response.
            guard tokenRecord.clusterID == nil else { return .done }
            try checkRegionIdentity(existingRecord, region, in: txn)
            tokenRecord.clusterID = region.clusterID
            try put(tokenRecord, at: RegionTokenRecord.key(of: token), in: &txn)
        } else {
            try checkRegionIdentity(existingRecord, region, in: txn)
        }
        var record = existingRecord ?? RegionRecord(region: region)
        record.region = region
        if existingRecord == nil { record.lastPromotion = try resumeTakeover(from: region, in: &txn) }
        if let configuredEndpoints { record.configuredEndpoints = configuredEndpoints }
        // Reset the membership, so that pairing again restores access for a region whose nodes are no longer
        // recognized.
        record.members = RegionMembership()
        if record != existingRecord { try save(record, in: &txn) }
        if existingRecord == nil { try startCheckpoints(to: region.name, in: &txn) }
        return .done
    }

    /// Returns the record of a token that is either unused and unexpired, or was used by this same region. Once the
    /// region has been removed, its used token no longer pairs it.
    private func requireToken(
        _ token: Digest, validFor region: Region, _ existingRecord: RegionRecord?, in txn: borrowing WriteTransaction
    ) throws -> RegionTokenRecord {
        guard let record = try store.get(RegionTokenRecord.key(of: token), in: txn) else {
            throw RegionFailure.tokenUnknown.asFailure
        }
        if let clusterID = record.clusterID {
            guard clusterID == region.clusterID, existingRecord?.region.caPEM == region.caPEM else {
                throw RegionFailure.tokenUsed.asFailure
            }
        } else {
            guard mutation.at < record.expiresAt else { throw RegionFailure.tokenExpired.asFailure }
        }
        return record
    }

    /// Refuses a cluster that would replace a paired region, or pose as one under another name; the operator must
    /// remove that region first. A cluster is identified by its CA, since its ID is not secret.
    private func checkRegionIdentity(
        _ existingRecord: RegionRecord?, _ region: Region, in txn: borrowing WriteTransaction
    )
        throws
    {
        if let existingRecord {
            guard existingRecord.region.clusterID == region.clusterID, existingRecord.region.caPEM == region.caPEM
            else {
                throw RegionFailure.regionTaken(region.name).asFailure
            }
        } else if let other = try store.replicas.regions(in: txn).first(where: {
            $0.region.clusterID == region.clusterID
        }) {
            throw RegionFailure.regionTaken(other.region.name).asFailure
        }
    }

    private mutating func remove(region name: String, in txn: inout WriteTransaction) throws -> Outcome {
        let record = try requireRegion(name, in: txn)
        // Demoted resources would be left without a primary.
        if let switchOver = try store.standby.activeSwitchOver(in: txn), switchOver.target == name,
            switchOver.hasBegunHandover
        {
            throw SwitchOverFailure.inProgress(target: name).asFailure
        }
        try recordRemoval(of: record, in: &txn)
        for number in try replicatedNumbers(with: name, in: txn) {
            guard var row = try replicationRow(number, in: txn),
                case .primary(var replicas, let formerPrimary) = row.replication
            else { continue }
            replicas.removeAll { $0.region == name }
            row.replication = .primary(replicas, former: formerPrimary)
            try save(row.replication, of: row.resource, in: &txn)
        }
        try deleteAll(DeliveryRow.all(to: name), in: &txn)
        try delete(RegionRecord.key(of: name), in: &txn)
        try forgetCluster(of: name, in: &txn)
        try stopSharingAccounts(with: name, in: &txn)
        return .done
    }

    /// Deletes the rules between the two regions, and what this one knows about the other's cluster.
    mutating func forgetCluster(of name: String, in txn: inout WriteTransaction) throws {
        try delete(RegionLevel.key(of: name), in: &txn)
        try removeStandbyRows(of: name, in: &txn)
        try endSwitchOvers(with: name, in: &txn)
        try delete(RegionSuccession.key(of: name), in: &txn)
        try removeResumeHold(of: name, in: &txn)
        if mutation.level >= .v0_13 { try delete(FailoverClients.key(servedBy: .remote, of: name), in: &txn) }
    }

    private mutating func beginPromotion(from name: String, epoch: UInt32, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        let promotion = Promotion(epoch: epoch, at: mutation.at)
        _ = try updateRegion(name, in: &txn) { $0.lastPromotion = promotion }
        // Without a session to yield to, the former primary learns of the promotion as soon as it starts.
        if mutation.level >= .v0_12 { try endSession(of: name, in: &txn) }
        try stopExpectingClaims(from: name, in: &txn)
        try setStandIn(nil, of: name, in: &txn)
        try takeOverAccounts(from: name, promotionEpoch: epoch, in: &txn)
        try adoptStandbyRules(of: name, in: &txn)
        if mutation.level >= .v0_13 { try notifyObservers(.promoted, in: &txn) }
        return .done
    }

    // MARK: Sessions

    package func requireCurrentSession(session: UInt64, of name: String, in txn: borrowing WriteTransaction) throws {
        if RegionFaultInjector.isPlanted(.endedSessionAccepted) { return }
        guard try requireRegion(name, in: txn).session == session, session != 0 else {
            throw RegionFailure.sessionEnded.asFailure
        }
    }

    /// Ends the region's session, so that the region starts a new one and queries this cluster's state again instead of
    /// relying on earlier responses.
    mutating func endSession(of name: String, in txn: inout WriteTransaction) throws {
        _ = try updateRegion(name, in: &txn) { $0.session = 0 }
    }

    private mutating func beginSession(from name: String, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try requireRegion(name, in: txn)
        record.session = mutation.id.low
        if record.localHistoryID == 0 { record.localHistoryID = mutation.id.low }
        try save(record, in: &txn)
        return .session(record.session, history: record.localHistoryID)
    }

    /// Queues every replica in the region for comparison. That takes one entry, since an empty queue must mean that the
    /// region has everything. It blocks `apply` for about a second per 100,000 replicas (0.1 s measured for 10,000),
    /// and only when one of the two regions has been restored or recovered.
    private mutating func setHistoryID(of name: String, to historyID: UInt64, in txn: inout WriteTransaction) throws
        -> Outcome
    {
        var record = try requireRegion(name, in: txn)
        guard record.remoteHistoryID != historyID else { return .done }
        let wasRefounded = record.remoteHistoryID != 0
        record.remoteHistoryID = historyID
        try save(record, in: &txn)
        if RegionFaultInjector.isPlanted(.newHistoryIgnored) { return .done }
        try enqueueAllReplicas(in: name, &txn)
        // A restore of this cluster forgets the history ID, so the timeline must show one of that region.
        if mutation.level >= .v0_11, try wasRefounded || store.replicas.timeline(ofRegion: name, in: txn)?.parent != nil
        {
            // A restore of that region may have lost a primary, or a takeover that has not reached this region.
            let numbers = try replicatedNumbers(in: txn) {
                $0.isReplica(of: name)
                    || $0.origin?.otherReplicas.contains { $0.region == name } == true
            }
            for number in numbers {
                if let row = try replicationRow(number, in: txn) { try verifyPrimary(of: row.resource, in: &txn) }
            }
            return .done
        }
        guard wasRefounded, mutation.level >= .v0_10 else { return .done }
        // Checks each of a rule's replicas with its primary, which a restore of that region may have lost.
        for number in try replicatedNumbers(in: txn, where: { $0.isReplica(of: name) && $0.isRuleReplica }) {
            guard let row = try replicationRow(number, in: txn) else { continue }
            try enqueueDelivery(name, .resendRequested, of: row.resource, in: &txn)
        }
        return .done
    }

    mutating func enqueueAllReplicas(in name: String, _ txn: inout WriteTransaction) throws {
        for number in try replicatedNumbers(with: name, in: txn) {
            guard let row = try replicationRow(number, in: txn) else { continue }
            for replica in row.replication.replicas where replica.region == name {
                try enqueueDelivery(replica, of: row.resource, in: &txn)
            }
        }
    }

    /// Resets all sessions and history IDs when the cluster is refounded, since its record of deliveries in either
    /// direction may be out of date.
    ///
    /// - Parameter isRestored: Whether the cluster was restored from a snapshot. Its secrets are then stale, and the
    ///   original cluster may still be running, so all regions are paused until the operator resumes them.
    mutating func resetRegionHistories(isRestored: Bool, in txn: inout WriteTransaction) throws {
        for var record in try store.replicas.regions(in: txn) {
            record.session = 0
            record.localHistoryID = 0
            record.remoteHistoryID = 0
            if isRestored, !RegionFaultInjector.isPlanted(.restoreDoesNotPause) { record.isPaused = true }
            // The survivor of a lost quorum may lack changes that the region has. If not, the hold ends by itself.
            let regionLevel = try store.replicas.level(ofRegion: record.region.name, in: txn) ?? .v0_1
            let needsComparison = !isRestored && !record.isPaused && min(mutation.level, regionLevel) >= .v0_11
            if needsComparison { record.isPaused = true }
            try save(record, in: &txn)
            if needsComparison {
                try save(ResumeHold.afterRecovery, of: record.region.name, in: &txn)
            }
            guard isRestored, mutation.level >= .v0_6 else { continue }
            // Checks each replica with its primary, which may have removed the replica since the snapshot and would not
            // report that again.
            let name = record.region.name
            for number in try replicatedNumbers(in: txn, where: { $0.isReplica(of: name) }) {
                guard let row = try replicationRow(number, in: txn) else { continue }
                try enqueueDelivery(name, .resendRequested, of: row.resource, in: &txn)
            }
        }
    }

    // MARK: Rows

    package func requireRegion(_ name: String, in txn: borrowing WriteTransaction) throws -> RegionRecord {
        guard let record = try store.replicas.region(name, in: txn) else {
            throw RegionFailure.regionNotFound(name).asFailure
        }
        return record
    }

    private mutating func updateRegion(
        _ name: String, in txn: inout WriteTransaction, _ body: (inout RegionRecord) -> Void
    ) throws -> Outcome {
        let originalRecord = try requireRegion(name, in: txn)
        var record = originalRecord
        body(&record)
        if record != originalRecord { try save(record, in: &txn) }
        return .done
    }

    package mutating func save(_ record: RegionRecord, in txn: inout WriteTransaction) throws {
        try put(record, at: RegionRecord.key(of: record.region.name), in: &txn)
    }

    /// The numbers of the resources that have a replica in a region.
    private func replicatedNumbers(with region: String, in txn: borrowing WriteTransaction) throws -> [UInt64] {
        try replicatedNumbers(in: txn) { $0.replicas.contains { $0.region == region } }
    }

    /// Returns only the numbers of the matching resources, since under a standby rule every resource may match.
    func replicatedNumbers(
        limit: Int = .max, in txn: borrowing WriteTransaction, where isIncluded: (SecretReplication) -> Bool
    ) throws
        -> [UInt64]
    {
        var numbers: [UInt64] = []
        let table = tables.replication
        try table.raw.forEach(in: txn) { key, sealed in
            let plaintext = try store.keyring.openRecord(sealed, table: table.name, key: key)
            let replication = try store.decode(table) { try ReplicationRow.replication(decoding: plaintext.span.bytes) }
            guard let number = StateKeys.number(decoding: key) else { throw StoreError.corrupted(table: table.name) }
            if isIncluded(replication) { numbers.append(number) }
            return numbers.count < limit ? .continue : .stop
        }
        return numbers
    }

    func replicationRow(_ number: UInt64, in txn: borrowing WriteTransaction) throws -> (
        resource: LocalResource, replication: SecretReplication
    )? {
        guard let row = try store.replicas.replicationRow(of: number, in: txn) else { return nil }
        return (LocalResource(number: number, id: row.resource), row.replication)
    }
}

extension RegionFailure {
    package var asFailure: StoreFailure { .region(self) }
}

internal import Encodings
internal import Keyring
internal import Node
internal import PeerLinks
internal import State

internal import struct Raft.NodeID

extension NodeContext {
    /// Returns the cluster status as this node sees it now. Does not wait for a quorum.
    package func status() async throws -> ClusterStatus { try status(by: try await member.refreshView()) }

    func status(by view: ClusterView) throws -> ClusterStatus {
        let localStatus = view.localStatus
        let registry = try member.registry()
        let statuses = Dictionary(uniqueKeysWithValues: view.allStatuses.map { ($0.id, $0) })
        let leader = view.leader
        let voters = member.node.board.facts.membership.membership.allVoters
        let now = member.node.clock.now.millisecondsSince1970 / 1_000
        let rows = (registry?.nodes ?? []).filter { $0.state == .active || voters.contains($0.id) }.map { record in
            let status = statuses[record.id.raw]
            let hash = status?.stateHashes.last
            let blockedPeers = status.map(view.blockedPeers) ?? []
            return ClusterStatus.NodeRow(
                id: record.id.raw, peerAddress: record.peerAddress.description,
                apiAddress: record.apiAddress.description,
                role: status.map(view.role) ?? .unreachable, leader: status?.leader, voter: voters.contains(record.id),
                term: status?.term,
                applied: status?.applied,
                lag: status.flatMap(view.lag),
                diskFreeBytes: status?.diskFreeByteCount, diskLow: status?.isDiskLow,
                certificateDays: status.map { Int(($0.certificateNotAfter - now) / 86_400) },
                version: status?.version ?? record.version,
                levelMax: status?.levelMax,
                state: record.state == .active ? .active : .leaving, stateHash: hash?.hash,
                stateHashIndex: hash?.index, audit: status?.audit,
                clock: view.clocks[record.id]?.verdict.rawValue,
                sealed: status == nil && view.links[record.id]?.isSealed == true ? true : nil,
                diskHangs: status?.isDiskHanging, conflictIndex: status?.conflictIndex,
                verification: status.map { NodeVerification($0.integrity) }, passesBarrier: status?.passesBarrier,
                cannotConnectTo: blockedPeers.isEmpty ? nil : blockedPeers,
                running: status == nil && view.isRunning(record.id) ? true : nil)
        }
        let health = Self.health(view, voters, rows)
        let keys = try KeysReport(member, store: store, view)
        let level = member.node.board.featureLevel
        let needsAttention = keys.obstacle != nil || level < .oldestServed
        return ClusterStatus(
            clusterID: store.keyring.clusterID, region: registry?.cluster.region ?? "", node: localStatus.id,
            leader: leader?.id, term: localStatus.term,
            nodes: rows, health: health == .healthy && needsAttention ? .degraded : health,
            toleratedLosses: view.failureTolerance(of: voters),
            level: level.rawValue, upgradeHeld: localStatus.upgradeHold?.isHeld == true,
            migrating: try member.isMigrating(), keys: keys,
            authorityRotation: try member.caRotationProgress(by: view).map { CARotationReport($0) })
    }

    static func health(_ view: ClusterView, _ voters: [NodeID], _ rows: [ClusterStatus.NodeRow]) -> ClusterStatus.Health
    {
        guard view.failureTolerance(of: voters) != nil else { return .noQuorum }
        guard let leader = view.leader, view.isFullyConnected else { return .degraded }
        let areNodesHealthy = rows.allSatisfy { row in
            row.leader == leader.id && row.diskLow != true && row.voter && row.state == .active
                && (row.certificateDays ?? 99) >= 3
                && row.audit != .failing && row.clockVerdict?.isContradicted != true && row.diskHangs != true
                && row.verification?.isHealthy != false && row.passesBarrier != false
        }
        return areNodesHealthy && view.allStatuses.allSatisfy(view.hasCaughtUp) ? .healthy : .degraded
    }
}

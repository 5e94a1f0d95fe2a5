internal import API
internal import CommandLine
internal import HTTPServer
internal import LMDB
internal import NIOCore
internal import Node
internal import Operator
internal import PeerLinks
internal import Raft
internal import State
internal import Telemetry

/// What the ops listener shows of a node.
struct OpsPages: Sendable {
    let node: NodeContext
    let certificate: ServedCertificate
    let api: APIListenerState
    /// Of the event loop of the core and the links.
    let work: EventLoopTaskCounter

    var member: ClusterMember { node.member }
    private var store: StateStore { node.store }
    private var counters: RequestCounters { node.counters }

    var metrics: MetricsPage {
        var page = MetricsPage()
        page.add("conclave_build_info", .gauge, "1 for the version that runs.", [(labels: [("version", Release.version)], value: 1)])
        page.add("conclave_requests_total", .counter, "Requests of clients, by service, operation and outcome.", counters.requests)
        page.add("conclave_request_duration_seconds", "From a request to its answer, by service and operation.", counters.durations, isSparse: true)
        addAdmission(to: &page)
        addConsensus(to: &page)
        addDisk(to: &page)
        addClockMetrics(to: &page)
        node.findings.addMetrics(to: &page)
        if let view = member.lastView { add(view, to: &page) }
        // A read of the state would hang too, and with it the page that reports the disk.
        guard !member.isDiskHanging else { return page }
        addState(to: &page)
        addKeys(to: &page)
        addAuthority(to: &page)
        for capability in node.capabilities { capability.addMetrics(to: &page) }
        return page
    }

    private func addAdmission(to page: inout MetricsPage) {
        page.add(
            "conclave_connections_dropped_total", .counter, "Connections that the node has closed at a limit, over a PROXY header or with an abandoned request, by listener and reason.",
            DroppedConnections.shared.tallies.map { (labels: [("listener", $0.listener.rawValue), ("reason", $0.reason.rawValue)], value: $0.count) })
        page.add(
            "conclave_caller_memory_bytes", .gauge, "Memory of running calls and unsent responses that counts against their callers' shares.",
            MemoryBudget.shared.usedByteCount)
        page.add("conclave_stalls_total", .counter, "Pauses of over two seconds, after which the node drops waiting writes.", StallLog.count)
    }

    private func addConsensus(to page: inout MetricsPage) {
        let facts = member.node.board.facts
        page.add("conclave_raft_term", .gauge, "The term of the consensus core.", facts.term.raw)
        page.add("conclave_raft_is_leader", .gauge, "1 on the node that leads.", facts.role == .leader ? 1 : 0)
        page.add("conclave_raft_has_leader", .gauge, "1 when the node knows a leader.", facts.leader == nil ? 0 : 1)
        page.add("conclave_raft_role", .gauge, "1 for the role that the node has.", [(labels: [("role", "\(facts.role)")], value: 1)])
        page.add("conclave_raft_commit_index", .gauge, "The newest committed log index that the node knows.", facts.commit.raw)
        page.add("conclave_raft_applied_index", .gauge, "The newest log index that the node has applied.", facts.applied.raw)
        page.add("conclave_raft_voters", .gauge, "Voters in the newest committed membership.", facts.membership.membership.voters.count)
        page.add(
            "conclave_event_loop_tasks_total", .counter,
            "Tasks of the event loop that agrees with the other nodes; an idle node has as many a second whatever it did before.", work.taskCount)
        page.add("conclave_open_proposals", .gauge, "Writes of this node's clients that wait for an outcome.", member.node.openProposalCount)
        page.add(
            "conclave_commit_duration_seconds", "From the proposal of a write by this node to its application here.",
            [(labels: [], reading: member.node.commits.reading)])
    }

    private func addDisk(to page: inout MetricsPage) {
        page.add(
            "conclave_log_sync_duration_seconds", "What the disk took to make a group of log entries durable (fdatasync).",
            [(labels: [], reading: member.node.logSyncs.reading)])
        page.add("conclave_log_busy_seconds", .gauge, "How long the log or the state has waited for the disk; a few seconds mean that it hangs.", member.node.diskSilence)
        if let free = member.node.freeByteCount { page.add("conclave_disk_free_bytes", .gauge, "Free bytes on the log's file system.", free) }
        page.add("conclave_disk_low", .gauge, "1 while too little space is free here, and writes are refused.", member.node.isDiskLow ? 1 : 0)
    }

    private func addState(to page: inout MetricsPage) {
        guard let statistics = try? store.environment.statistics() else { return }
        page.add("conclave_state_used_bytes", .gauge, "What the state takes on disk at most.", statistics.usedBytes)
        page.add("conclave_state_map_bytes", .gauge, "Size of the state's memory map, which grows when it is full.", statistics.mapSizeBytes)
    }

    private func addKeys(to page: inout MetricsPage) {
        guard let phase = try? store.rekeying().phase else { return }
        page.add("conclave_keys_rotating", .gauge, "1 while the cluster gets new keys, and still has the old ones.", phase == .idle ? 0 : 1)
    }

    private func addAuthority(to page: inout MetricsPage) {
        guard let notAfter = try? store.clusterRecord()?.authorityNotAfter() else { return }
        let now = member.node.clock.now.millisecondsSince1970 / 1_000
        page.add("conclave_authority_expiry_seconds", .gauge, "Seconds until the cluster's certificate authority expires.", notAfter - now)
    }

    /// What is a second old at most.
    private func add(_ view: ClusterView, to page: inout MetricsPage) {
        let now = member.node.clock.now.millisecondsSince1970 / 1_000
        var expiries = [(labels: [("certificate", "node")], value: view.localStatus.certificateNotAfter - now)]
        if let notAfter = certificate.notAfter { expiries.append((labels: [("certificate", "api")], value: notAfter - now)) }
        page.add("conclave_certificate_expiry_seconds", .gauge, "Seconds until a certificate of this node expires.", expiries)
        if let verifiedAt = view.localStatus.integrity.verifiedAt {
            page.add("conclave_state_verified_timestamp_seconds", .gauge, "When a verification of the state file last passed.", verifiedAt / 1_000)
        }
        page.add("conclave_waiting_reads", .gauge, "Reads of this node's clients that wait for their turn.", view.waitingReadCount)
        let commit = view.localStatus.commit
        page.add(
            "conclave_peer_lag_entries", .gauge, "Committed entries that a peer has not applied, as it said within the last seconds.",
            view.peerStatuses.map { peer in (labels: [("peer", "\(peer.id)")], value: commit > peer.applied ? commit - peer.applied : 0) })
        let links = view.links.sorted { $0.key < $1.key }.map { (labels: [("peer", "\($0.key)")], link: $0.value) }
        page.add("conclave_peer_up", .gauge, "1 while this node has a link to the peer.", links.map { (labels: $0.labels, value: $0.link.isUp ? 1 : 0) })
        page.add("conclave_peer_queue_frames", .gauge, "Messages that wait for the link.", links.map { (labels: $0.labels, value: $0.link.queuedFrames) })
        page.add(
            "conclave_peer_dropped_frames_total", .counter, "Messages that were given up: no link, or a full queue.",
            links.map { (labels: $0.labels, value: $0.link.counters.framesDropped) })
        page.add(
            "conclave_peer_round_trip_seconds", .gauge, "What the last ping took.",
            links.compactMap { peer in peer.link.roundTrip.map { (labels: peer.labels, value: Double($0.nanoseconds) / 1e9) } })
    }
}

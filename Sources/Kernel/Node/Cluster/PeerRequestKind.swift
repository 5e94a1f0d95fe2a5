/// The kinds of request that nodes exchange over their links, apart from Raft messages.
enum PeerRequestKind: UInt16 {
    /// Requests the node's status. The body is a ``StatusQuestion``. The response is a ``NodeStatus``, or a status code
    /// if the receiver takes the sender for a duplicate or an outdated copy of a node.
    case status = 1
    /// Transfers the leadership. The body is the target's node ID (8 bytes), or empty. The response is an error
    /// message, or empty on success.
    case transferLeadership = 2
    /// Queries the node's audit trail. ``ClusterMember/Configuration/auditQueryHandler`` produces the response.
    case audit = 3
    /// Closes the node, which stays closed across restarts. The body is the number of the close request (8 bytes). The
    /// response is one byte once that is on disk.
    case close = 6
    /// Requests the new keys of a key rotation. The body is empty; the response is the output of
    /// `Keyring.exportForMember()`.
    case newKeys = 4
    /// Requests the node's findings. The body is empty, or one byte if the node should run its checks first. The
    /// response comes from ``ClusterMember/Configuration/findingsQueryHandler``.
    case findings = 8
    /// Queries copies of audit trails; see ``ClusterMember/handleAuditCopyQueries(with:)``.
    case auditCopies = 9
    /// Queries the clients that poll the node for work; see ``ClusterMember/handleWorkerQueries(with:)``.
    case workers = 10
    /// Verifies the state now. The body is empty; the response is a ``VerificationResult``.
    case verify = 11
    /// Requests a snapshot of the state for the sender's repair. The body is a ``RepairSnapshotRequest``; the response
    /// is a ``RepairSnapshotResponse``.
    case repairSnapshot = 12
    /// Requests a chunk of the repair snapshot. The body is the offset (8 bytes); the response holds the bytes from
    /// that offset.
    case repairChunk = 13
    /// Makes the receiver replace its state with another node's. The body is that node's ID (8 bytes).
    case replaceState = 14
    /// Commits the entries that the node has applied. The body and the response are empty.
    case commit = 15
}

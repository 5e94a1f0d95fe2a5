/// What a node asks another over their link, besides the messages of the core.
enum PeerQuestion: UInt16 {
    /// The body is a ``StatusQuestion``; the answer is a ``NodeStatus``, or the status of a refused claim.
    case status = 1
    /// Hand the leadership over; the body is the id of the node that shall lead (8 bytes), or empty. The answer is a sentence, or empty for done.
    case transferLeadership = 2
    /// About the node's audit trail; see ``ClusterMember/Configuration/answerAudit``.
    case audit = 3
    /// Close, and stay closed. The body is the number of the closing (8 bytes); the answer is one byte when that is on the disk.
    case close = 6
    /// The body is empty; the answer is that of `Keyring.exportForMember()`.
    case newKeys = 4
    /// The body is empty; the answer is that of ``ClusterMember/Configuration/answerFindings``. From level `v0_9` on.
    case findings = 8
    /// About copies of audit trails; see ``ClusterMember/answerCopyQuestions(with:)``. From level `v0_9` on.
    case auditCopies = 9
    /// About the clients that ask the node for work; see ``ClusterMember/answerWorkerQuestions(with:)``. From level `v0_9` on.
    case workers = 10
    /// Verify the state now. The body is empty; the answer is a ``VerificationResult``. This and the following ones from release 0.10.0 on.
    case verify = 11
    /// Make an image for my repair: a ``RepairImageRequest``, answered by a ``RepairImageOffer``.
    case repairImage = 12
    /// The body is an offset in that image (8 bytes); the answer has the bytes from there on.
    case repairChunk = 13
    /// Replace your state with that of another node. The body is its id (8 bytes).
    case replaceState = 14
}

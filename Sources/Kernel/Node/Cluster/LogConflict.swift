internal import Crypto
internal import Glibc
internal import Keyring
internal import Logging
internal import Raft

/// Records that the leader's log contradicts an entry that this node had committed. This node may then hold the only
/// copy of acknowledged writes.
///
/// The node stays out of consensus. A file preserves this across restarts: once the leader has compacted its log it
/// would send a snapshot, which reveals no conflict and would overwrite those writes.
struct LogConflict: Equatable {
    /// The first entry that is known to differ. 0 if the file is unreadable.
    let index: UInt64

    init(index: UInt64) { self.index = index }

    /// - Returns: Nil if there is no such file.
    init?(file path: String) {
        guard PrivateFile.exists(path) else { return nil }
        let text = try? PrivateFile.read(path).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        index = text.flatMap { UInt64($0) } ?? 0
    }

    func write(to path: String) throws {
        let bytes = Array("\(index)".utf8)
        try PrivateFile.write(bytes.span.bytes, to: path)
    }
}

extension PeerDesk {
    /// Restores a recorded conflict. Called at startup.
    func restoreConflict() {
        guard let path = configuration.logConflictFile, let savedConflict = LogConflict(file: path) else { return }
        // If this node is the only voter, `cluster recover` has made its log authoritative, and the conflict is
        // resolved.
        if node.board.facts.membership.membership.allVoters == [node.id], unlink(path) == 0 { return }
        leaveConsensus(savedConflict)
    }

    /// Called when the Raft core has halted on a conflict.
    func record(_ conflict: LogConflict) {
        leaveConsensus(conflict)
        do {
            if let path = configuration.logConflictFile { try conflict.write(to: path) }
        } catch {
            logger.error(
                "the log conflict cannot be recorded; copy the data directory before a restart",
                metadata: ["error": "\(error)"])
        }
    }

    private func leaveConsensus(_ conflict: LogConflict) {
        self.conflict = conflict
        node.stopConsensus()
        logger.critical(
            "the other nodes have lost writes that this node confirmed; it stays out of the cluster: keep its data directory",
            metadata: ["index": "\(conflict.index)"])
    }
}

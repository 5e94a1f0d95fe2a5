internal import Raft
internal import State

/// Whether a node's log has changes that the survivor of a recovery lacked.
enum OwnChanges: Equatable {
    case none
    /// The time of the first one.
    case since(Timestamp)
    /// The entries that would tell are compacted or damaged.
    case unknown
}

extension Node {
    /// Reads the entries that follow the survivor's. Those that this node does not know to be committed count too,
    /// since their leader may have acknowledged them.
    ///
    /// - Parameter last: This node's last entry.
    func ownChanges(after recovery: MajorityRecovery, through last: LogIndex, in store: StateStore) async -> OwnChanges
    {
        guard foundIndex != .max else { return .unknown }
        var shared = recovery.commit.raw
        // Two logs with the same term at one index are equal up to there. The leader of the survivor's last term had
        // all of the survivor's log, so this also holds for an earlier entry of that term.
        let overlap = min(last, recovery.lastEntry.index).raw
        if overlap > shared,
            await committedEntries(overlap...overlap, byteCountMax: 1).first?.term == recovery.lastEntry.term.raw
        {
            shared = overlap
        }
        while shared < last.raw {
            let entries = await committedEntries(shared + 1...last.raw, byteCountMax: 256 << 10)
            guard let end = entries.last?.index else { return .unknown }
            for entry in entries {
                guard case .sealed = entry.content else { continue }
                guard let mutation = entry.mutation(with: store.keyring, schema: store.schema) else { return .unknown }
                if mutation.isWorthRescuing(in: store.schema) { return .since(mutation.at) }
            }
            shared = end
        }
        return .none
    }
}

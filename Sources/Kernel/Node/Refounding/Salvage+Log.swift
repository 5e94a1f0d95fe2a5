internal import Raft
package import State
internal import WriteAheadLog

extension Salvage {
    /// Applies the log entries of a stopped node that its state had not yet committed. As in a recovery, every entry is
    /// treated as committed.
    package func replayLog(_ settings: NodeSettings) throws {
        let (log, recovered) = try OpenedLog.open(settings)
        if recovered.isDamaged { reportLoss("the latest writes", "may be lost, because the log is damaged too") }
        guard let lastApplied = lastEntry, lastApplied.index >= recovered.compactedThrough.index.raw else {
            return reportLoss("the latest writes", "may be lost, because the state has no log position")
        }
        var nextIndex = LogIndex(lastApplied.index).next
        while nextIndex <= recovered.lastIndex {
            try log.prefetch(from: nextIndex)
            guard let entries = log.entries(from: nextIndex, through: recovered.lastIndex, byteCountMax: 1 << 20),
                let lastInBatch = entries.last
            else {
                throw NodeProblem(description: "entry \(nextIndex) of the log cannot be read")
            }
            for entry in entries {
                if case .command(let command) = entry.body {
                    replay(sealed: command.payload, at: entry.index.raw, term: max(entry.term.raw, lastApplied.term))
                }
            }
            nextIndex = lastInBatch.index.next
        }
    }
}

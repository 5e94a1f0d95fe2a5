internal import Raft
package import State
internal import WriteAheadLog

extension Salvage {
    /// Applies the log entries of a stopped node that its state had not yet committed. As in a recovery, every entry is
    /// treated as committed.
    package func replayLog(_ settings: NodeSettings) throws {
        let (log, recovered) = try OpenedLog.open(settings)
        if recovered.isDamaged { report("the latest writes", "may be lost, because the log is damaged too") }
        guard let last = lastEntry, last.index >= recovered.compactedThrough.index.raw else {
            return report("the latest writes", "may be lost, because the state has no log position")
        }
        var next = LogIndex(last.index).next
        while next <= recovered.lastIndex {
            try log.prefetch(from: next)
            guard let entries = log.entries(from: next, through: recovered.lastIndex, byteCountMax: 1 << 20),
                let end = entries.last
            else {
                throw NodeProblem(description: "entry \(next) of the log cannot be read")
            }
            for entry in entries {
                if case .command(let command) = entry.body {
                    replay(sealed: command.payload, at: entry.index.raw, term: max(entry.term.raw, last.term))
                }
            }
            next = end.index.next
        }
    }
}

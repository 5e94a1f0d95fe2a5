import Raft

/// What the readable records of a damaged log say about the entries after a state's last one (`spec/raft.md` C13).
struct SalvagedLog {
    /// The state's last entry and membership, or those of a later snapshot that is about to be installed.
    private(set) var base: SnapshotMeta
    private(set) var hardState = HardState(term: .zero, vote: nil)
    /// Whether the log has the entry `base.last`. Nil if damage hides that.
    private(set) var hasBase: Bool?
    /// Consecutive entries after `base`.
    private var entries: [Entry] = []
    /// Whether damage may hide entries after `base`, or their replacement.
    private var mayLackEntries = true
    private var commit = LogIndex.zero
    private var boundary: SnapshotMeta?
    /// Whether the log was still recovering from earlier damage.
    private var wasDamaged = false
    /// Whether damage may hide a vote that no status slot has.
    var mayLackVote = false

    init(base: SnapshotMeta) { self.base = base }

    // MARK: Records, in the order of the log

    mutating func beginSegment(with state: LogState) {
        merge(state.hardState)
        if let snapshot = state.boundary, snapshot != boundary { reset(to: snapshot) }
        end(at: state.lastID)
        commit = state.commit
        wasDamaged = state.isDamaged
    }

    mutating func apply(_ operation: LogOperation) {
        switch operation {
        case .entry(let entry, _): append(entry)
        case .hardState(let newState): merge(newState)
        case .commit(let index): commit = index
        case .reset(let snapshot): reset(to: snapshot)
        case .truncate(_, let previous): end(at: previous)
        case .recoveryEnded: wasDamaged = false
        case .seal: break
        }
    }

    /// Skips an entry whose payload is damaged.
    mutating func skipEntry(_ id: EntryID) {
        if id.index <= base.last.index { end(at: id) } else { mayLackEntries = true }
    }

    /// Skips damage that may hide any records.
    mutating func skipUnknownRecords() { mayLackEntries = true }

    mutating func merge(_ other: HardState) { if other.isNewer(than: hardState) { hardState = other } }

    private mutating func append(_ entry: Entry) {
        guard entry.index > base.last.index else { return end(at: entry.id) }
        if mayLackEntries, entry.index == base.last.index.next { (entries, hasBase, mayLackEntries) = ([], nil, false) }
        if entry.index != base.last.index.next + entries.count { mayLackEntries = true }
        if !mayLackEntries { entries.append(entry) }
    }

    private mutating func reset(to snapshot: SnapshotMeta) {
        boundary = snapshot
        if snapshot.last.index >= base.last.index { base = snapshot }
        end(at: snapshot.last)
    }

    /// Records that the log ended with this entry at this point.
    private mutating func end(at id: EntryID) {
        guard id.index > base.last.index else {
            return (entries, hasBase, mayLackEntries) = ([], id == base.last, false)
        }
        entries.removeAll { $0.index > id.index }
        if entries.last?.id != id { mayLackEntries = true }
    }

    // MARK: The result

    /// Returns the header and the entries of the repaired log; nil if the log is older than the state, since its votes
    /// may be too.
    func repaired(_ settings: LogSettings) -> (header: LogState, entries: [Entry])? {
        guard hardState.term >= base.last.term, hasBase != false || mayLackEntries || wasDamaged else { return nil }
        let isComplete = !mayLackEntries && hasBase != false
        var header = LogState()
        header.reset(to: base)
        header.boundary = boundary
        header.hardState = hardState
        header.isDamaged = wasDamaged || mayLackVote || !isComplete && !settings.isPlanted(.incompleteRepairVotes)
        guard isComplete || hasBase == true, !settings.isPlanted(.repairDropsLaterEntries) else { return (header, []) }
        // The commit index of an incomplete log may refer to entries that replaced those that are kept.
        if isComplete { header.commit = max(header.commit, min(commit, base.last.index + entries.count)) }
        return (header, entries.filter { $0.term <= hardState.term })
    }
}

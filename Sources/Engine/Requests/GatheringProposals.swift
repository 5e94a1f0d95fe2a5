internal import Raft

/// Proposals that wait for those before them: while some batches are on their way, what comes gathers for the next.
///
/// The more a node has to do, the longer a batch takes and the larger the next one is, so the work that each batch costs (a record and a
/// sync of the log on every node, a message each way) is shared by more proposals. A node with little to do never waits.
struct GatheringProposals<Element: Sendable>: Sendable {
    /// One that is being synced while the next is sent.
    private static var batchesMax: Int { 2 }

    private var waiting: [Element] = []
    /// The last ticket of each batch without a result.
    private var batches: [Ticket] = []

    mutating func add(_ proposal: Element) { waiting.append(proposal) }

    /// What is to be proposed now.
    mutating func take() -> [Element] {
        guard !waiting.isEmpty, batches.count < Self.batchesMax else { return [] }
        defer { waiting = [] }
        return waiting
    }

    /// Those that the batch had no room for; nothing came in between.
    mutating func putBack(_ proposals: ArraySlice<Element>) { waiting = proposals + waiting }

    /// A batch is on its way whose last proposal has this ticket.
    mutating func began(through last: Ticket) { batches.append(last) }

    /// A proposal has a result. They come in the order of the tickets, but for those that were lost.
    mutating func concluded(_ ticket: Ticket) { batches.removeAll { $0.raw <= ticket.raw } }

    /// Lets the next batch go whatever became of those before it: one that was lost on its way has no result for long.
    mutating func release() { batches = [] }
}

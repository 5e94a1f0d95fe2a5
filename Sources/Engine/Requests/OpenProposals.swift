package import Raft

/// The proposals of one node's clients that have no outcome yet.
///
/// A proposal is answered when the node applies it, whichever attempt put it in the log: the state machine executes a
/// proposal only once, so the first copy to be applied counts (`spec/raft.md` C11). An answered client is removed,
/// so each is answered once.
package struct OpenProposals<Client> {
    private var proposals: [ProposalID: OpenProposal] = [:]
    /// Has the same keys as ``proposals``. The clients are kept apart, so that only the code that uses them must be
    /// inlinable to be specialized in other modules.
    @usableFromInline var clients: [ProposalID: Client] = [:]
    private var byteCount = 0
    private let countMax: Int
    private let byteCountMax: Int
    @usableFromInline let faultInjector: RequestFaultInjector

    /// - Parameter countMax: The maximum number of open proposals.
    /// - Parameter byteCountMax: Their maximum total size. A single proposal is accepted even if it is larger.
    package init(countMax: Int, byteCountMax: Int, faultInjector: RequestFaultInjector = RequestFaultInjector()) {
        self.countMax = countMax
        self.byteCountMax = byteCountMax
        self.faultInjector = faultInjector
    }

    package var count: Int { proposals.count }

    /// - Returns: False, without adding the proposal, if a limit would be exceeded.
    @inlinable
    package mutating func open(_ id: ProposalID, _ command: Command, for client: Client) -> Bool {
        guard add(id, command) else { return false }
        clients[id] = client
        return true
    }

    /// The command of a proposal that is still open.
    package func command(of id: ProposalID) -> Command? { proposals[id]?.command }

    package func contains(where predicate: (Command) -> Bool) -> Bool {
        proposals.values.contains { predicate($0.command) }
    }

    /// Marks the proposal, so that its client is never told that it was not applied.
    package mutating func markMayBeInLog(_ id: ProposalID) {
        proposals[id]?.mayBeInLog = true
    }

    /// Removes a proposal that was applied.
    ///
    /// - Returns: The client to notify of the outcome; nil if the proposal is from another node or was already
    ///   answered.
    @inlinable
    package mutating func removeApplied(_ id: ProposalID) -> Client? {
        if faultInjector.isPlanted(.answeredTwice) { return clients[id] }
        return take(id) == nil ? nil : clients.removeValue(forKey: id)
    }

    /// Gives up on a proposal.
    ///
    /// - Parameter refusal: The failure to report if it is certain that no attempt is in the log.
    /// - Parameter isInFlight: Whether the latest attempt has no result yet. That result will not be awaited.
    package mutating func giveUp(_ id: ProposalID, _ refusal: ProposalFailure, isInFlight: Bool) -> (
        client: Client, failure: ProposalFailure
    )? {
        guard let proposal = take(id), let client = clients.removeValue(forKey: id) else { return nil }
        return (client, proposal.mayBeInLog || isInFlight ? .outcomeUnknown : refusal)
    }

    /// Gives up on all proposals, in no particular order.
    package mutating func giveUpAll(_ refusal: ProposalFailure, inFlight: Set<ProposalID>) -> [(
        client: Client, failure: ProposalFailure
    )] {
        // Iterates over a copy of the IDs, so removing proposals meanwhile is safe.
        proposals.keys.compactMap { giveUp($0, refusal, isInFlight: inFlight.contains($0)) }
    }

    /// Adds a proposal, unless a limit would be exceeded. The caller adds its client.
    @usableFromInline
    mutating func add(_ id: ProposalID, _ command: Command) -> Bool {
        let length = command.payload.count
        guard proposals.count < countMax, byteCount + length <= byteCountMax || proposals.isEmpty else { return false }
        proposals[id] = OpenProposal(command: command)
        byteCount += length
        return true
    }

    /// Removes a proposal. The caller removes its client.
    @usableFromInline
    mutating func take(_ id: ProposalID) -> OpenProposal? {
        // A fast path for followers, which apply every entry but usually have no open proposals.
        guard !proposals.isEmpty, let proposal = proposals.removeValue(forKey: id) else { return nil }
        byteCount -= proposal.command.payload.count
        return proposal
    }
}

@usableFromInline
struct OpenProposal {
    let command: Command
    /// Whether some attempt may be in the log, or may still get there.
    var mayBeInLog = false
}

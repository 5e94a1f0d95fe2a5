package import Raft

/// The proposals of one node's clients that have no outcome yet.
///
/// A proposal is answered when the node meets it in the log, under whatever attempt it got there: the state machine executes a proposal once, so the
/// first to be applied is the one that counts (`reference/raft.md` C11). A client that is answered is taken out, so each is answered once.
package struct OpenProposals<Client> {
    @usableFromInline
    struct Proposal {
        @usableFromInline let command: Command
        @usableFromInline let client: Client
        /// Whether some attempt may be, or come to be, in the log.
        @usableFromInline var mayBeInLog = false

        @usableFromInline
        init(command: Command, client: Client) {
            self.command = command
            self.client = client
        }
    }

    @usableFromInline var proposals: [ProposalID: Proposal] = [:]
    @usableFromInline var byteCount = 0
    @usableFromInline let countMax: Int
    @usableFromInline let byteCountMax: Int
    @usableFromInline let flaw: RequestFlaw

    /// - Parameters:
    ///   - countMax: Most open proposals.
    ///   - byteCountMax: Most bytes of them; one is always taken.
    package init(countMax: Int, byteCountMax: Int, flaw: RequestFlaw = RequestFlaw()) {
        self.countMax = countMax
        self.byteCountMax = byteCountMax
        self.flaw = flaw
    }

    package var count: Int { proposals.count }

    /// - Returns: False when too much is open; the proposal was not taken then.
    @inlinable
    package mutating func open(_ id: ProposalID, _ command: Command, for client: Client) -> Bool {
        let length = command.payload.count
        guard proposals.count < countMax, byteCount + length <= byteCountMax || proposals.isEmpty else { return false }
        proposals[id] = Proposal(command: command, client: client)
        byteCount += length
        return true
    }

    /// The command of a proposal that is still open.
    @inlinable
    package func command(of id: ProposalID) -> Command? { proposals[id]?.command }

    package func contains(where isMeant: (Command) -> Bool) -> Bool { proposals.values.contains { isMeant($0.command) } }

    /// From now on nobody may be told that it was not done.
    @inlinable
    package mutating func mayBeInLog(_ id: ProposalID) { proposals[id]?.mayBeInLog = true }

    /// The proposal was applied.
    ///
    /// - Returns: Who is to hear the outcome; nil for a proposal that is not of this node, or answered already.
    @inlinable
    package mutating func applied(_ id: ProposalID) -> Client? {
        if flaw.isPlanted(.answeredTwice) { return proposals[id]?.client }
        return take(id)?.client
    }

    /// Gives up on a proposal.
    ///
    /// - Parameters:
    ///   - refusal: What the client is told when certainly no attempt is in the log.
    ///   - isInFlight: Nothing is known of the newest attempt, and its result will not be waited for.
    @inlinable
    package mutating func giveUp(_ id: ProposalID, _ refusal: ProposalFailure, isInFlight: Bool) -> (client: Client, failure: ProposalFailure)? {
        guard let proposal = take(id) else { return nil }
        return (proposal.client, proposal.mayBeInLog || isInFlight ? .outcomeUnknown : refusal)
    }

    /// Gives up on all, in no order.
    @inlinable
    package mutating func giveUpAll(_ refusal: ProposalFailure, inFlight: Set<ProposalID>) -> [(client: Client, failure: ProposalFailure)] {
        // The ids are copied, and each goes the way of one.
        proposals.keys.compactMap { giveUp($0, refusal, isInFlight: inFlight.contains($0)) }
    }

    @inlinable
    mutating func take(_ id: ProposalID) -> Proposal? {
        // A follower meets every entry, and has mostly proposed none.
        guard !proposals.isEmpty, let proposal = proposals.removeValue(forKey: id) else { return nil }
        byteCount -= proposal.command.payload.count
        return proposal
    }
}

package import Raft

/// A client's read request, with its deadline.
package struct ClientRead<Client> {
    package let deadline: Instant
    package let client: Client

    package init(deadline: Instant, client: Client) {
        self.deadline = deadline
        self.client = client
    }
}

extension ClientRead: Sendable where Client: Sendable {}

/// Collects the client requests that arrived since the driver last took them, so that one wake-up and one step serve
/// them all.
package struct NewRequests<Client> {
    package struct Batch {
        package var proposals: [TimedProposal] = []
        package var reads: [ClientRead<Client>] = []

        @usableFromInline init() {}
    }

    package enum AddResult: Sendable { case needsWakeUp, wakeUpPending, refusedFull, refusedClosed }

    @usableFromInline var batch = Batch()
    /// Whether the driver has already been woken to take the batch.
    @usableFromInline var isWakeUpPending = false
    @usableFromInline var isClosed = false
    @usableFromInline let readCountMax: Int
    @usableFromInline let faultInjector: RequestFaultInjector

    package init(readCountMax: Int, faultInjector: RequestFaultInjector = RequestFaultInjector()) {
        self.readCountMax = readCountMax
        self.faultInjector = faultInjector
    }

    /// - Returns: ``AddResult/needsWakeUp`` if the caller must wake the driver.
    @inlinable
    package mutating func add(_ id: ProposalID, deadline: Instant) -> AddResult {
        guard !isClosed else { return .refusedClosed }
        batch.proposals.append((id, deadline))
        return markWakeUpPending()
    }

    @inlinable
    package mutating func add(_ read: ClientRead<Client>) -> AddResult {
        guard !isClosed else { return .refusedClosed }
        guard batch.reads.count < readCountMax else { return .refusedFull }
        batch.reads.append(read)
        return markWakeUpPending()
    }

    @inlinable
    mutating func markWakeUpPending() -> AddResult {
        guard !isWakeUpPending else { return .wakeUpPending }
        isWakeUpPending = true
        return .needsWakeUp
    }

    /// Takes all requests added since the last call.
    @inlinable
    package mutating func take() -> Batch {
        defer {
            batch = Batch()
            if !faultInjector.isPlanted(.wokenOnce) { isWakeUpPending = false }
        }
        return batch
    }

    /// Refuses all further requests.
    package mutating func close() { isClosed = true }
}

extension NewRequests.Batch: Sendable where Client: Sendable {}
extension NewRequests: Sendable where Client: Sendable {}

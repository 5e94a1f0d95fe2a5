package import Raft

/// Tracks reads in progress. Each is first sent to the core under a ticket, then waits for the state machine to reach
/// the returned read index.
package struct PendingReads<Client> {
    @usableFromInline
    struct ReadRequest {
        @usableFromInline let requestedAt: Instant
        @usableFromInline let reads: [ClientRead<Client>]

        @usableFromInline
        init(requestedAt: Instant, reads: [ClientRead<Client>]) {
            self.requestedAt = requestedAt
            self.reads = reads
        }
    }

    /// A struct rather than a tuple, since unspecialised code would look up a tuple's layout on each use.
    @usableFromInline
    struct Confirmed {
        @usableFromInline let index: LogIndex
        @usableFromInline let request: ReadRequest

        @usableFromInline
        init(_ request: ReadRequest, at index: LogIndex) {
            self.request = request
            self.index = index
        }
    }

    @usableFromInline var requested: [Ticket: ReadRequest] = [:]
    /// Confirmed at an index that is not applied yet.
    @usableFromInline var ready: [Confirmed] = []
    /// Reads that wait to be retried.
    @usableFromInline var parked: [ClientRead<Client>] = []
    @usableFromInline var newestServedRequestTime: Instant?
    @usableFromInline let flaw: RequestFlaw

    package init(flaw: RequestFlaw = RequestFlaw()) { self.flaw = flaw }

    /// Every write acknowledged before this instant has been applied here. Nil until a read has been served.
    package var currentAsOf: Instant? { newestServedRequestTime }

    /// Whether any confirmed reads are still waiting for their index to be applied.
    package var areWaitingForState: Bool { !ready.isEmpty }

    package var count: Int {
        requested.values.reduce(parked.count) { $0 + $1.reads.count } + ready.reduce(0) { $0 + $1.request.reads.count }
    }

    @inlinable
    package mutating func add(_ reads: [ClientRead<Client>], under ticket: Ticket, at now: Instant) {
        requested[ticket] = ReadRequest(requestedAt: now, reads: reads)
    }

    /// Handles the core's result for some read requests.
    @inlinable
    package mutating func conclude(_ result: ReadResult) {
        switch result {
        case .ready(let tickets, let index): for ticket in tickets { confirm(ticket, at: index) }
        // Failed reads were promised nothing, so they can be retried.
        case .failed(let tickets, _):
            for ticket in tickets {
                if flaw.isPlanted(.failedReadServed) { confirm(ticket, at: .zero) }
                guard let failedRequest = requested.removeValue(forKey: ticket), !flaw.isPlanted(.parkedReadForgotten)
                else { continue }
                parked += failedRequest.reads
            }
        }
    }

    @inlinable
    mutating func confirm(_ ticket: Ticket, at index: LogIndex) {
        guard let confirmedRequest = requested.removeValue(forKey: ticket) else { return }
        ready.append(Confirmed(confirmedRequest, at: index))
        if flaw.isPlanted(.freshBeforeApplied) { advanceFreshness(confirmedRequest.requestedAt) }
    }

    @inlinable
    mutating func advanceFreshness(_ requestTime: Instant) {
        newestServedRequestTime = max(newestServedRequestTime ?? .zero, requestTime)
    }

    /// Removes and returns the reads whose read index has been applied.
    @inlinable
    package mutating func take(through applied: LogIndex) -> [ClientRead<Client>] {
        let applied = flaw.isPlanted(.readBeforeApplied) ? LogIndex(.max) : applied
        var taken: [ClientRead<Client>] = []
        var keptCount = 0
        for position in 0..<ready.count {
            let waiting = ready[position]
            if waiting.index <= applied {
                if taken.isEmpty { taken = waiting.request.reads } else { taken += waiting.request.reads }
                advanceFreshness(waiting.request.requestedAt)
            } else {
                ready[keptCount] = waiting
                keptCount += 1
            }
        }
        while ready.count > keptCount { ready.removeLast() }
        return taken
    }

    /// Removes and returns the reads to retry.
    @inlinable
    package mutating func takeParked() -> [ClientRead<Client>] {
        defer { parked = [] }
        return parked
    }

    /// Removes and returns the reads whose deadline has passed.
    @inlinable
    package mutating func takeOverdue(at now: Instant) -> [ClientRead<Client>] {
        var overdue: [ClientRead<Client>] = []
        parked.removeAll { read in
            guard read.deadline <= now else { return false }
            overdue.append(read)
            return true
        }
        // Reads under one ticket arrived at about the same time, so they expire together.
        for position in ready.indices.reversed() where ready[position].request.reads.allSatisfy({ $0.deadline <= now })
        {
            overdue += ready.remove(at: position).request.reads
        }
        return overdue
    }

    /// Removes and returns all reads, in no particular order.
    package mutating func takeAll() -> [ClientRead<Client>] {
        defer {
            requested = [:]
            ready = []
            parked = []
        }
        return requested.values.flatMap(\.reads) + ready.flatMap(\.request.reads) + parked
    }
}

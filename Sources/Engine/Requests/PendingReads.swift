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
    struct ConfirmedRead {
        @usableFromInline let index: LogIndex
        @usableFromInline let request: ReadRequest

        @usableFromInline
        init(_ request: ReadRequest, at index: LogIndex) {
            self.request = request
            self.index = index
        }
    }

    @usableFromInline var requestsByTicket: [Ticket: ReadRequest] = [:]
    /// Confirmed at an index that is not applied yet.
    @usableFromInline var confirmedReads: [ConfirmedRead] = []
    /// Reads that wait to be retried.
    @usableFromInline var pendingRetries: [ClientRead<Client>] = []
    @usableFromInline var newestServedRequestTime: Instant?
    @usableFromInline let faultInjector: RequestFaultInjector

    package init(faultInjector: RequestFaultInjector = RequestFaultInjector()) { self.faultInjector = faultInjector }

    /// Every write acknowledged before this instant has been applied here. Nil until a read has been served.
    package var currentAsOf: Instant? { newestServedRequestTime }

    package var count: Int {
        requestsByTicket.values.reduce(pendingRetries.count) { $0 + $1.reads.count }
            + confirmedReads.reduce(0) { $0 + $1.request.reads.count }
    }

    @inlinable
    package mutating func add(_ reads: [ClientRead<Client>], under ticket: Ticket, at now: Instant) {
        requestsByTicket[ticket] = ReadRequest(requestedAt: now, reads: reads)
    }

    /// Handles the core's result for some read requests.
    @inlinable
    package mutating func handleResult(_ result: ReadResult) {
        switch result {
        case .ready(let tickets, let index): for ticket in tickets { confirm(ticket, at: index) }
        // Failed reads were promised nothing, so they can be retried.
        case .failed(let tickets, _):
            for ticket in tickets {
                if faultInjector.isPlanted(.failedReadServed) { confirm(ticket, at: .zero) }
                guard let failedRequest = requestsByTicket.removeValue(forKey: ticket),
                    !faultInjector.isPlanted(.parkedReadForgotten)
                else { continue }
                pendingRetries += failedRequest.reads
            }
        }
    }

    @inlinable
    mutating func confirm(_ ticket: Ticket, at index: LogIndex) {
        guard let confirmedRequest = requestsByTicket.removeValue(forKey: ticket) else { return }
        confirmedReads.append(ConfirmedRead(confirmedRequest, at: index))
        if faultInjector.isPlanted(.freshBeforeApplied) { advanceFreshness(confirmedRequest.requestedAt) }
    }

    @inlinable
    mutating func advanceFreshness(_ requestTime: Instant) {
        newestServedRequestTime = max(newestServedRequestTime ?? .zero, requestTime)
    }

    /// Removes and returns the reads whose read index has been applied.
    @inlinable
    package mutating func takeServable(through applied: LogIndex) -> [ClientRead<Client>] {
        let applied = faultInjector.isPlanted(.readBeforeApplied) ? LogIndex(.max) : applied
        var servableReads: [ClientRead<Client>] = []
        var keptCount = 0
        for position in 0..<confirmedReads.count {
            let confirmedRead = confirmedReads[position]
            if confirmedRead.index <= applied {
                if servableReads.isEmpty {
                    servableReads = confirmedRead.request.reads
                } else {
                    servableReads += confirmedRead.request.reads
                }
                advanceFreshness(confirmedRead.request.requestedAt)
            } else {
                confirmedReads[keptCount] = confirmedRead
                keptCount += 1
            }
        }
        while confirmedReads.count > keptCount { confirmedReads.removeLast() }
        return servableReads
    }

    /// Removes and returns the reads to retry.
    @inlinable
    package mutating func takeRetries() -> [ClientRead<Client>] {
        defer { pendingRetries = [] }
        return pendingRetries
    }

    /// Removes and returns the reads whose deadline has passed.
    @inlinable
    package mutating func takeExpired(at now: Instant) -> [ClientRead<Client>] {
        var expiredReads: [ClientRead<Client>] = []
        pendingRetries.removeAll { read in
            guard read.deadline <= now else { return false }
            expiredReads.append(read)
            return true
        }
        // Reads under one ticket arrived at about the same time, so they expire together.
        for position in confirmedReads.indices.reversed()
        where confirmedReads[position].request.reads.allSatisfy({ $0.deadline <= now }) {
            expiredReads += confirmedReads.remove(at: position).request.reads
        }
        return expiredReads
    }

    /// Removes and returns all reads, in no particular order.
    package mutating func takeAll() -> [ClientRead<Client>] {
        defer {
            requestsByTicket = [:]
            confirmedReads = []
            pendingRetries = []
        }
        return requestsByTicket.values.flatMap(\.reads) + confirmedReads.flatMap(\.request.reads) + pendingRetries
    }
}

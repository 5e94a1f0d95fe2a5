import Raft
import Requests

/// Measures a node's bookkeeping for client proposals, without the Raft core: accepting them, batching them, recording
/// the core's results, and finding the client to answer once they are applied.
struct RequestRun {
    struct Outcome {
        var proposals = 0
        var nanoseconds: UInt64 = 0
        /// Nil if allocations were not counted.
        var allocations: UInt64?
    }

    private var inbox = NewRequests<Int>(readCountMax: 1)
    private var openProposals = OpenProposals<Int>(countMax: .max, byteCountMax: .max)
    private var attempts = OpenAttempts()
    private let command: Command
    /// The number of proposals that arrive together.
    private let batch: Int
    private var count: UInt64 = 0

    init(batch: Int, payloadByteCount: Int) {
        self.batch = batch
        command = Command([UInt8](repeating: 7, count: payloadByteCount))
    }

    /// Runs for at least `nanoseconds`.
    mutating func run(nanoseconds: UInt64) -> Outcome {
        var outcome = Outcome()
        let allocationsBefore = MallocCounter.current
        let clock = ContinuousClock()
        let start = clock.now
        repeat {
            // Reading the clock costs as much as a proposal, so it is read once per 100 batches.
            for _ in 0..<100 { runBatch() }
            outcome.proposals += 100 * batch
            outcome.nanoseconds = (clock.now - start).nanoseconds
        } while outcome.nanoseconds < nanoseconds
        if let allocationsBefore, let now = MallocCounter.current { outcome.allocations = now - allocationsBefore }
        return outcome
    }

    private mutating func runBatch() {
        let first = count
        for _ in 0..<batch {
            count += 1
            let id = ProposalID(high: 0, low: count)
            guard openProposals.open(id, command, for: 1) else { preconditionFailure("there is room for any number") }
            _ = inbox.add(id, deadline: Instant(nanoseconds: count))
        }
        attempts.add(inbox.take().proposals)
        var ticket = first
        let proposals = attempts.nextBatch(
            ticket: {
                ticket += 1
                return Ticket(ticket)
            }, command: openProposals.command(of:))
        for (offset, proposal) in proposals.enumerated() {
            let entry = EntryID(term: Term(1), index: LogIndex(first + UInt64(offset) + 1))
            let result = ProposalResult(ticket: proposal.ticket, outcome: .committed(entry))
            if case .mayBeInLog(let id)? = attempts.handleResult(result, applied: .zero) {
                openProposals.markMayBeInLog(id)
            }
        }
        for number in first + 1...count {
            guard openProposals.removeApplied(ProposalID(high: 0, low: number)) != nil else {
                preconditionFailure("every proposal has a client")
            }
        }
        attempts.recordApplied(LogIndex(count))
        // A node does this housekeeping periodically.
        _ = attempts.takeExpired(at: Instant(nanoseconds: count))
        attempts.requeueRetries()
    }
}

extension RequestRun.Outcome {
    func cells(batch: Int, payloadByteCount: Int) -> [String] {
        let perEntry = allocations.map { Report.hundredths(Double($0) / Double(proposals)) }
        return [
            "a node's open proposals", Report.bytes(payloadByteCount), "\(batch)",
            Report.whole(Double(proposals) / Double(nanoseconds) * 1e9), "",
            "",
            "", "", "", perEntry ?? "",
        ]
    }
}

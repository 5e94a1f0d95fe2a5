internal import AuditRecords
internal import AuditTrail
internal import Logging
internal import Operator
internal import Synchronization

/// An external destination to which audit records are forwarded.
protocol AuditSink: Sendable {
    /// Identifies the sink in metrics and in the name of its position file.
    var name: String { get }
    /// The name of the setting that configures this sink.
    var settingName: String { get }
    var batching: Batching { get }

    /// Returns once the receiver has the events.
    func deliver(_ events: [CloudTrailEvent], region: String) async throws
}

/// How a sink wants its records batched.
struct Batching {
    /// Delivers records as soon as they are written.
    static let immediate = Batching(countMax: 500, interval: .zero)

    let countMax: Int
    /// The delay between two deliveries, unless a full batch is waiting.
    let interval: Swift.Duration
}

/// Forwards records to a sink, in order and at least once. It reads them from files, so API calls never wait for it.
final class Forwarder: Sendable {
    private static let backoffSecondsMax = 30
    /// How long records may wait without progress before a finding is raised.
    private static let stallThreshold = Swift.Duration.seconds(15)

    let sink: any AuditSink
    private let queue: any ForwardingQueue
    private let batching: Batching
    /// This node's trail, which records what forwarding has skipped.
    private let trail: Trail
    /// When delivery of the oldest pending record started, and the error of the last attempt.
    private let currentAttempt = Mutex<(since: ContinuousClock.Instant, error: String?)?>(nil)
    private let isStopping = Atomic(false)

    /// The reason why delivery has stalled; nil if it has not.
    var stallReason: String? {
        guard let (since, error) = currentAttempt.withLock({ $0 }), .now - since > Self.stallThreshold else {
            return nil
        }
        return error ?? "the receiver does not answer"
    }

    /// Whether a sink with a batching interval has pending records and no error, so they are only waiting for the
    /// interval to end or are in flight.
    var hasPendingBatch: Bool {
        batching.interval > .zero && queue.backlog != nil && currentAttempt.withLock { $0?.error == nil }
    }

    /// Skips the batching interval from now on. Called when the node stops, since it may never start again.
    func flushForShutdown() { isStopping.store(true, ordering: .relaxed) }

    init(to sink: any AuditSink, from queue: any ForwardingQueue, batching: Batching, trail: Trail) {
        self.sink = sink
        self.queue = queue
        self.batching = batching
        self.trail = trail
    }

    func run(region: String, logger: Logger) async {
        var backoffSeconds = 1
        var batchLimit = batching.countMax
        var nextDeliveryAt = ContinuousClock.now
        repeat {
            guard let pendingCount = queue.backlog?.records.count else {
                currentAttempt.withLock { $0 = nil }
                continue
            }
            guard .now >= nextDeliveryAt || pendingCount >= batching.countMax || isStopping.load(ordering: .relaxed)
            else { continue }
            do {
                while let backlog = queue.backlog, !Task.isCancelled,
                    try await forwardBatch(of: backlog, limit: batchLimit, region: region)
                {
                    batchLimit = min(batchLimit + batchLimit / 16 + 1, batching.countMax)
                }
                nextDeliveryAt = .now + batching.interval
                if backoffSeconds > 1 {
                    logger.notice("the audit trail is forwarded again", metadata: ["to": "\(sink.name)"])
                }
                backoffSeconds = 1
            } catch {
                currentAttempt.withLock { $0?.error = "\(error)" }
                nextDeliveryAt = .now
                if backoffSeconds == 1, !Task.isCancelled {
                    logger.warning(
                        "the audit trail cannot be forwarded; its records are kept",
                        metadata: ["to": "\(sink.name)", "error": "\(error)"])
                }
                // Halve the batch, in case it was too large for the receiver.
                batchLimit = max(batchLimit / 2, 1)
                backoffSeconds = min(2 * backoffSeconds, Self.backoffSecondsMax)
            }
        } while (try? await Task.sleep(for: .seconds(backoffSeconds))) != nil
    }

    /// - Returns: Whether more records are waiting.
    private func forwardBatch(of backlog: Backlog, limit: Int, region: String) async throws -> Bool {
        currentAttempt.withLock { $0 = $0 ?? (.now, nil) }
        let (chain, first) = (backlog.chain, backlog.records.lowerBound)
        let (events, page) = try await readBatch(of: chain, from: first, limit: limit, region: region)
        if !events.isEmpty { try await sink.deliver(events, region: region) }
        if first + UInt64(events.count) < page.next {
            trail.recordEvent(
                AuditFields(
                    .act, AuditCapabilityAction.auditRecordsNotForwarded,
                    ["to": sink.name, "among": "\(first) to \(page.next - 1)", "node": page.origin?.description]
                ).with(.failed))
        }
        currentAttempt.withLock { $0 = nil }
        await queue.confirm(chain, before: page.next)
        return !page.isLast
    }

    /// Reads one batch. Pages are limited in bytes, so a large batch takes several; capping the page count bounds
    /// memory use.
    private func readBatch(of chain: ChainID, from first: UInt64, limit: Int, region: String) async throws -> (
        events: [CloudTrailEvent], last: AuditPage
    ) {
        var events = [CloudTrailEvent]()
        var start = first
        var remainingPageCount = limit / Batching.immediate.countMax
        while true {
            let page = try await queue.page(of: chain, from: start, limit: limit - events.count)
            events += try page.entries(of: chain.node).map { CloudTrailEvent($0, region: region) }
            start = page.next
            remainingPageCount -= 1
            if page.isLast || events.count >= limit || remainingPageCount <= 0 { return (events, page) }
        }
    }
}

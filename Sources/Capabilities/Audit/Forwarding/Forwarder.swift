internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Logging
internal import Operator
internal import Processes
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

/// Forwards a node's records to a sink, in order and at least once. It reads them from the trail's files, so API calls
/// never wait for it.
final class Forwarder: Sendable {
    private static let backoffSecondsMax = 30
    /// How long records may wait without progress before a finding is raised.
    private static let stallThreshold = Swift.Duration.seconds(15)

    let sink: any AuditSink
    private let trail: Trail
    private let positionFile: String
    private let position: Atomic<UInt64>
    /// When delivery of the oldest pending record started, and the error of the last attempt.
    private let currentAttempt = Mutex<(since: ContinuousClock.Instant, error: String?)?>(nil)
    private let isStopping = Atomic(false)

    /// The first record that the sink has not confirmed.
    var nextRecord: UInt64 { position.load(ordering: .relaxed) }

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
        sink.batching.interval > .zero && nextRecord <= trail.head.count && currentAttempt.withLock { $0?.error == nil }
    }

    /// Skips the batching interval from now on. Called when the node stops, since it may never start again.
    func flushForShutdown() { isStopping.store(true, ordering: .relaxed) }

    init(to sink: any AuditSink, from trail: Trail, in directory: DataDirectory) {
        self.sink = sink
        self.trail = trail
        let file = "\(directory.auditDirectory)/forwarded-\(sink.name)"
        positionFile = file
        // If the position file is missing or not signed by this node, all records are sent again.
        let text = (try? TextFile.read(file)) ?? ""
        let savedPosition = UInt64(text.prefix { $0 != " " }) ?? 1
        position = Atomic(
            text == Self.signedPositionLine(savedPosition, sink, trail)
                ? min(savedPosition, trail.atStartup.count + 1) : 1)
    }

    private static func signedPositionLine(_ position: UInt64, _ sink: any AuditSink, _ trail: Trail) -> String {
        "\(position) \(trail.signature(of: "\(sink.name) \(position)"))\n"
    }

    func run(node: UInt64, region: String, logger: Logger) async {
        let batching = sink.batching
        var backoffSeconds = 1
        var batchLimit = batching.countMax
        var nextDeliveryAt = ContinuousClock.now
        repeat {
            let pendingCount = trail.head.count + 1 - min(trail.head.count + 1, nextRecord)
            guard pendingCount > 0,
                .now >= nextDeliveryAt || pendingCount >= batching.countMax || isStopping.load(ordering: .relaxed)
            else { continue }
            do {
                while nextRecord <= trail.head.count, !Task.isCancelled,
                    try await forwardBatch(batchLimit, node: node, region: region)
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
    private func forwardBatch(_ limit: Int, node: UInt64, region: String) async throws -> Bool {
        currentAttempt.withLock { $0 = $0 ?? (.now, nil) }
        let (events, page) = try await runBlocking { [self] in try readBatch(limit, node: node, region: region) }
        if !events.isEmpty { try await sink.deliver(events, region: region) }
        if nextRecord + UInt64(events.count) < page.next {
            trail.recordEvent(
                AuditFields(
                    .act, AuditCapabilityAction.auditRecordsNotForwarded,
                    ["to": sink.name, "among": "\(nextRecord) to \(page.next - 1)"]
                ).with(.failed))
        }
        position.store(page.next, ordering: .relaxed)
        currentAttempt.withLock { $0 = nil }
        // Ignore write errors: a full disk must not stop forwarding, which lets old records be deleted. At worst some
        // records are sent twice.
        try? await runBlocking { [self] in
            try TextFile.write(Self.signedPositionLine(page.next, sink, trail), to: positionFile)
        }
        return !page.isLast
    }

    /// Reads one batch. Pages are limited in bytes, so a large batch takes several; capping the page count bounds
    /// memory use.
    private func readBatch(_ limit: Int, node: UInt64, region: String) throws -> (
        events: [CloudTrailEvent], last: AuditPage
    ) {
        var events = [CloudTrailEvent]()
        var start = nextRecord
        var remainingPageCount = limit / Batching.immediate.countMax
        while true {
            let page = try trail.search(AuditQuery(), from: start, limit: limit - events.count)
            events += try page.entries(of: node).map { CloudTrailEvent($0, region: region) }
            start = page.next
            remainingPageCount -= 1
            if page.isLast || events.count >= limit || remainingPageCount <= 0 { return (events, page) }
        }
    }
}

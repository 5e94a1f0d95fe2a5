internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Logging
internal import Operator
internal import Processes
internal import Synchronization

/// Where records go besides the node's disk.
protocol AuditSink: Sendable {
    /// In metrics, and in the name of the file with its position.
    var name: String { get }
    /// The setting that names it.
    var setting: String { get }
    var batching: Batching { get }

    /// Returns when the other side has them.
    func deliver(_ events: [CloudTrailEvent], region: String) async throws
}

/// How a sink likes its records.
struct Batching {
    /// As they come.
    static let prompt = Batching(countMax: 500, pause: .zero)

    let countMax: Int
    /// Between two deliveries, unless a whole batch waits.
    let pause: Swift.Duration
}

/// Brings a node's records to a sink: in order, each at least once. It reads them from the files, so no call waits for it.
final class Forwarder: Sendable {
    private static let restSecondsMax = 30
    /// How long records may wait without progress before that needs attention.
    private static let patience = Swift.Duration.seconds(15)

    let sink: any AuditSink
    private let trail: Trail
    private let positionFile: String
    private let position: Atomic<UInt64>
    /// Since when the first waiting record is being sent, and what came of the last try.
    private let attempt = Mutex<(since: ContinuousClock.Instant, error: String?)?>(nil)
    private let isStopping = Atomic(false)

    /// The first record that the sink has not confirmed.
    var next: UInt64 { position.load(ordering: .relaxed) }

    /// Why records have not been taken for a while; nil if they are.
    var obstacle: String? {
        guard let (since, error) = attempt.withLock({ $0 }), .now - since > Self.patience else { return nil }
        return error ?? "the receiver does not answer"
    }

    /// Whether records only wait for the end of a pause, or are on their way to a sink that has one and works.
    var isGathering: Bool { sink.batching.pause > .zero && next <= trail.head.count && attempt.withLock { $0?.error == nil } }

    /// The node stops, perhaps for ever: no record waits for a pause any more.
    func hurry() { isStopping.store(true, ordering: .relaxed) }

    init(to sink: any AuditSink, from trail: Trail, in directory: DataDirectory) {
        (self.sink, self.trail) = (sink, trail)
        let file = "\(directory.auditDirectory)/forwarded-\(sink.name)"
        positionFile = file
        // Without a position that this node has written, everything is sent again.
        let text = (try? TextFile.read(file)) ?? ""
        let kept = UInt64(text.prefix { $0 != " " }) ?? 1
        position = Atomic(text == Self.line(kept, sink, trail) ? min(kept, trail.opening.count + 1) : 1)
    }

    private static func line(_ position: UInt64, _ sink: any AuditSink, _ trail: Trail) -> String {
        "\(position) \(trail.signature(of: "\(sink.name) \(position)"))\n"
    }

    func run(node: UInt64, region: String, logger: Logger) async {
        let batching = sink.batching
        var (restSeconds, limit, pauseEnd) = (1, batching.countMax, ContinuousClock.now)
        repeat {
            let waiting = trail.head.count + 1 - min(trail.head.count + 1, next)
            guard waiting > 0, .now >= pauseEnd || waiting >= batching.countMax || isStopping.load(ordering: .relaxed) else { continue }
            do {
                while next <= trail.head.count, !Task.isCancelled, try await forward(limit, node: node, region: region) {
                    limit = min(limit + limit / 16 + 1, batching.countMax)
                }
                pauseEnd = .now + batching.pause
                if restSeconds > 1 { logger.notice("the audit trail is forwarded again", metadata: ["to": "\(sink.name)"]) }
                restSeconds = 1
            } catch {
                attempt.withLock { $0?.error = "\(error)" }
                pauseEnd = .now
                if restSeconds == 1, !Task.isCancelled {
                    logger.warning(
                        "the audit trail cannot be forwarded; its records are kept", metadata: ["to": "\(sink.name)", "error": "\(error)"])
                }
                // The batch may be too large for the other side.
                limit = max(limit / 2, 1)
                restSeconds = min(2 * restSeconds, Self.restSecondsMax)
            }
        } while (try? await Task.sleep(for: .seconds(restSeconds))) != nil
    }

    /// - Returns: Whether there are more.
    private func forward(_ limit: Int, node: UInt64, region: String) async throws -> Bool {
        attempt.withLock { $0 = $0 ?? (.now, nil) }
        let (events, page) = try await blocking { [self] in try read(limit, node: node, region: region) }
        if !events.isEmpty { try await sink.deliver(events, region: region) }
        if next + UInt64(events.count) < page.next {
            trail.note(AuditFields(.act, "AuditRecordsNotForwarded", ["to": sink.name, "among": "\(next) to \(page.next - 1)"]).with(.failed))
        }
        position.store(page.next, ordering: .relaxed)
        attempt.withLock { $0 = nil }
        // A full disk must not hold up what makes room. At worst some records are sent twice.
        try? await blocking { [self] in try TextFile.write(Self.line(page.next, sink, trail), to: positionFile) }
        return !page.isLast
    }

    /// A page has a limit in bytes, so a large batch takes several, and the number of pages bounds the memory.
    private func read(_ limit: Int, node: UInt64, region: String) throws -> (events: [CloudTrailEvent], last: AuditPage) {
        var (events, start, pagesLeft) = ([CloudTrailEvent](), next, limit / Batching.prompt.countMax)
        while true {
            let page = try trail.search(AuditQuery(), from: start, limit: limit - events.count)
            events += try page.entries(of: node).map { CloudTrailEvent($0, region: region) }
            (start, pagesLeft) = (page.next, pagesLeft - 1)
            if page.isLast || events.count >= limit || pagesLeft <= 0 { return (events, page) }
        }
    }
}

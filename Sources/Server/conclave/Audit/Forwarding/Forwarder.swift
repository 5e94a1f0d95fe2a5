internal import AuditTrail
internal import Gateway
internal import Logging
internal import Synchronization

/// Where records go besides the node's disk.
protocol AuditSink: Sendable {
    /// In metrics, and in the name of the file with its position.
    var name: String { get }

    /// Returns when the other side has them.
    func deliver(_ events: [CloudTrailEvent]) async throws
}

/// Brings a node's records to a sink: in order, each at least once. It reads them from the files, so no call waits for it.
final class Forwarder: Sendable {
    private static let batchMax = 1_000
    private static let restSecondsMax = 30

    let sink: any AuditSink
    private let trail: Trail
    private let positionFile: String
    private let position: Atomic<UInt64>

    /// The first record that the sink has not confirmed.
    var next: UInt64 { position.load(ordering: .relaxed) }

    init(to sink: any AuditSink, from trail: Trail, in directory: DataDirectory) {
        (self.sink, self.trail) = (sink, trail)
        let file = "\(directory.auditDirectory)/forwarded-\(sink.name)"
        positionFile = file
        // Without a position everything is sent again.
        position = Atomic(min((try? TextFile.read(file)).flatMap { UInt64($0.trimmed) } ?? 1, trail.opening.count + 1))
    }

    func run(node: UInt64, region: String, logger: Logger) async {
        var restSeconds = 1
        repeat {
            do {
                while next <= trail.head.count, !Task.isCancelled, try await forwardSome(node: node, region: region) {}
                if restSeconds > 1 { logger.notice("the audit trail is forwarded again", metadata: ["to": "\(sink.name)"]) }
                restSeconds = 1
            } catch {
                if restSeconds == 1, !Task.isCancelled {
                    logger.warning(
                        "the audit trail cannot be forwarded; its records are kept", metadata: ["to": "\(sink.name)", "error": "\(error)"])
                }
                restSeconds = min(2 * restSeconds, Self.restSecondsMax)
            }
        } while (try? await Task.sleep(for: .seconds(restSeconds))) != nil
    }

    /// - Returns: Whether there are more.
    private func forwardSome(node: UInt64, region: String) async throws -> Bool {
        let page = try await blocking { [self] in try trail.search(AuditQuery(), from: next, limit: Self.batchMax) }
        let events = try page.entries(of: node).map { CloudTrailEvent($0, region: region) }
        if !events.isEmpty { try await sink.deliver(events) }
        position.store(page.next, ordering: .relaxed)
        // A full disk must not hold up what makes room. At worst some records are sent twice.
        try? await blocking { [self] in try TextFile.write("\(page.next)\n", to: positionFile) }
        return !page.isLast
    }
}

package import AuditRecords
package import NIOCore

/// The records of one event loop on their way to the trail. Those of one turn of the loop share the trail's lock, and its sync.
///
/// Belongs to its event loop.
package final class RecordBatcher {
    /// So many go without waiting for the end of the turn: the disk works while the loop does.
    private static let countMax = 32

    private let trail: Trail
    private let eventLoop: any EventLoop
    private var records = WaitingRecords()
    private var written: EventLoopPromise<Bool>?

    package init(for trail: Trail, on eventLoop: any EventLoop) { (self.trail, self.eventLoop) = (trail, eventLoop) }

    /// - Returns: Whether the record is on disk. It never fails.
    package func append(_ record: AuditRecord) -> EventLoopFuture<Bool> {
        guard record.fields.bytes.count <= Trail.recordByteCountMax else { return trail.append(record, on: eventLoop) }
        if written == nil { eventLoop.assumeIsolated().execute { self.send() } }
        let promise = written ?? eventLoop.makePromise(of: Bool.self)
        written = promise
        records.append(record)
        if records.count >= Self.countMax { send() }
        return promise.futureResult
    }

    private func send() {
        guard let promise = written.take() else { return }
        let isTaken = trail.append(records, promising: promise)
        records.removeAll()
        if !isTaken { promise.succeed(false) }
    }
}

@available(*, unavailable)
extension RecordBatcher: Sendable {}

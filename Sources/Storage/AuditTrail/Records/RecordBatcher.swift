package import AuditRecords
package import NIOCore

/// Batches one event loop's audit records, so that those of one loop iteration share a single acquisition of the
/// trail's lock and a single sync.
///
/// Confined to its event loop.
package final class RecordBatcher {
    /// A batch of this size is sent before the iteration ends, so that the disk works in parallel with the loop.
    private static let countMax = 32

    private let trail: Trail
    private let eventLoop: any EventLoop
    private var records = QueuedRecords()
    private var writePromise: EventLoopPromise<Bool>?

    package init(for trail: Trail, on eventLoop: any EventLoop) {
        self.trail = trail
        self.eventLoop = eventLoop
    }

    /// - Returns: A future for whether the record reached the disk. The future never fails.
    package func append(_ record: AuditRecord) -> EventLoopFuture<Bool> {
        guard record.fields.bytes.count <= Trail.recordByteCountMax else { return trail.append(record, on: eventLoop) }
        if writePromise == nil { eventLoop.assumeIsolated().execute { self.flush() } }
        let promise = writePromise ?? eventLoop.makePromise(of: Bool.self)
        writePromise = promise
        records.append(record)
        if records.count >= Self.countMax { flush() }
        return promise.futureResult
    }

    private func flush() {
        guard let promise = writePromise.take() else { return }
        let isAccepted = trail.append(records, promising: promise)
        records.removeAll()
        if !isAccepted { promise.succeed(false) }
    }
}

@available(*, unavailable)
extension RecordBatcher: Sendable {}

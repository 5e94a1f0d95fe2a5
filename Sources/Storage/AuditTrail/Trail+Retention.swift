internal import AuditRecords
internal import Glibc
package import NIOCore
internal import Synchronization

/// Age and size limits for an audit trail.
package struct Retention: Sendable {
    /// The detail of ``TrailAuditAction/auditRecordsDeleted`` that holds the last deleted record number.
    static let lastDeletedDetail = "through"

    package var days = 400
    /// The size limit for the compressed files.
    package var byteCount = 1 << 30
    /// The combined size limit for the copies of other nodes' trails. Nil allows ``byteCount`` per node.
    package var copyByteCount: Int?

    package init() {}
}

/// Compression and retention. These calls block on disk I/O; use them from one thread at a time.
extension Trail {
    /// - Parameter isTimeTrusted: Whether a clock reading can be trusted. A file's age counts from its compression, so
    ///   compression waits for a trusted time.
    /// - Parameter ageStart: Maps a clock reading to the time from which a file's age counts.
    package func compressClosedFiles(
        isTimeTrusted: (Int64) -> Bool = { _ in true }, ageStart: (Int64) -> Int64 = { $0 }
    ) throws {
        for file in try directory.files(through: head.count).dropLast()
        where directory.compressedByteCount(of: file) == nil {
            let now = clock()
            guard isTimeTrusted(now) else { break }
            // A wrong clock may have dated records ahead, and a copy refuses a file that is older than its records.
            let latestRecord = try directory.content(of: file).withFrames {
                $0.filter { $0.time > now && $0.hasValidChainHash(directory.key) }.map(\.time).max()
            }
            try directory.compressFile(file, at: max(ageStart(now), latestRecord ?? now))
        }
    }

    /// Creates any missing spare files.
    package func preallocateSpares() throws { try directory.preallocateSpares() }

    /// The disk space that the trail uses in addition to its compressed files.
    package func uncompressedByteCount() throws -> Int { try directory.uncompressedByteCount() }

    /// Deletes the oldest files while they exceed the age or size limit. The deletion is first recorded on disk.
    ///
    /// - Parameter firstNeededRecord: Records from this number on are always kept.
    /// - Parameter isTimeTrusted: Whether a clock reading can be trusted. If not, nothing is deleted.
    /// - Parameter mayPruneByAge: Whether the age limit applies at a clock reading. The size limit always does.
    /// - Returns: The total size in bytes of the remaining compressed files.
    package func prune(
        to retention: Retention, keepingFrom firstNeededRecord: UInt64, on eventLoop: any EventLoop,
        isTimeTrusted: (Int64) -> Bool = { _ in true }, mayPruneByAge: (Int64) -> Bool = { _ in true }
    ) throws -> Int {
        var files = try directory.files(through: head.count).dropLast().map {
            (file: $0, byteCount: directory.compressedByteCount(of: $0))
        }
        // Recount with authenticated sizes, so that padding a file cannot cause records to be deleted.
        if files.compactMap(\.byteCount).reduce(0, +) > retention.byteCount {
            files = try files.map {
                ($0.file, $0.byteCount == nil ? nil : try directory.summary(of: $0.file)?.fileByteCount ?? 0)
            }
        }
        let total = files.reduce(0) { $0 + ($1.byteCount ?? 0) }
        let now = clock()
        guard isTimeTrusted(now) else { return total }
        let expiryTime = mayPruneByAge(now) ? now - Int64(retention.days) * 86_400_000 : .min
        var filesToDelete = [TrailFile]()
        var remainingByteCount = total
        for (file, byteCount) in files {
            guard let byteCount, file.lastRecord < firstNeededRecord,
                try remainingByteCount > retention.byteCount
                    || directory.summary(of: file)?.compressedAt ?? .max < expiryTime
            else {
                break
            }
            filesToDelete.append(file)
            remainingByteCount -= byteCount
        }
        guard let first = filesToDelete.first?.firstRecord, let last = filesToDelete.last?.lastRecord else {
            return total
        }
        if isFailing, directory.releaseReservedSpare() {
            for _ in 0..<200 where isFailing { usleep(10_000) }
        }
        guard !isFailing else { return total }
        let deletionEvent = AuditFields(
            .act, TrailAuditAction.auditRecordsDeleted,
            [
                Retention.lastDeletedDetail: "\(last)", "from": "\(first)",
                "reason": total > retention.byteCount ? "size" : "age",
            ])
        guard try append(AuditRecord(deletionEvent.with(.ok), at: clock()), on: eventLoop).wait() else { return total }
        try deletionLock.withLock { _ in try filesToDelete.forEach(directory.remove) }
        return remainingByteCount
    }
}

internal import AuditRecords
internal import AuditTrail

/// The period that a node's own audit files cover.
struct TrailHistory: Sendable {
    /// The size of a compressed record of a read, which stands in while too few files are compressed to measure it.
    private static let recordByteCountMin = 45.0
    /// Leaves room for a load that grows.
    private static let headroomFactor = 1.25
    private static let byteCountMax = Double(1 << 50)

    let oldestRecord: UInt64
    /// In milliseconds since 1970.
    let oldestTime: Int64
    var newestRecord: UInt64
    var compressedByteCount: Int

    func seconds(at now: Int64) -> Int64 { max(now - oldestTime, 0) / 1_000 }

    /// Returns a size limit that would hold the days of `retention` at the rate of the remaining records, in whole
    /// MiB. Nil unless records were deleted and the present limit is too small for those days.
    func neededByteCount(for retention: Retention, at now: Int64) -> Int? {
        let wantedSeconds = Double(retention.days) * 86_400
        let keptSeconds = Double(max(seconds(at: now), 1))
        guard oldestRecord > 1, keptSeconds < wantedSeconds else { return nil }
        let recordCount = Double(newestRecord + 1 - min(oldestRecord, newestRecord + 1))
        let byteCount =
            max(Double(compressedByteCount), recordCount * Self.recordByteCountMin) * wantedSeconds / keptSeconds
        guard byteCount > Double(retention.byteCount) else { return nil }
        return (Int(min(byteCount * Self.headroomFactor, Self.byteCountMax - 1)) >> 20 + 1) << 20
    }
}

extension TrailHistory {
    /// Blocks on the disk. Reads a file only if the oldest record is not that of `previous`.
    ///
    /// - Returns: Nil if the trail has no readable record.
    init?(of trail: Trail, compressedByteCount: Int, after previous: TrailHistory?) throws {
        let first = try trail.reader.oldestRecord()
        let knownTime = previous?.oldestRecord == first ? previous?.oldestTime : nil
        guard
            let time = try knownTime
                ?? trail.search(AuditQuery(), from: first, limit: 1).entries(of: 0).first?.record.time
        else { return nil }
        self.init(
            oldestRecord: first, oldestTime: time, newestRecord: trail.head.count,
            compressedByteCount: compressedByteCount)
    }
}

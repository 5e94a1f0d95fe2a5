package import ByteCodec
package import State

/// Records that another cluster with this one's identity, such as a cloned machine or a resumed practice copy, has
/// written to the backup while this one was running. Since ``FeatureLevel/v0_12``.
package struct ForeignWriter: Equatable, Sendable {
    package var noticedAt: Timestamp
    /// The start of the series that has its files. Earlier series are not reported again.
    package var seriesStart: Timestamp
    /// Whether the operator has set the schedule since, and so confirmed that this cluster is the original.
    package var isDismissed = false

    package init(noticedAt: Timestamp, seriesStart: Timestamp) {
        self.noticedAt = noticedAt
        self.seriesStart = seriesStart
    }
}

extension ForeignWriter: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("foreignWriter".utf8)
    private static let format: UInt8 = 1

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        self.init(noticedAt: try reader.read(), seriesStart: try reader.read())
        isDismissed = try reader.flag()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(noticedAt)
        bytes.write(seriesStart)
        bytes.write(isDismissed)
    }
}

extension ForeignWriter? {
    /// Returns the record after a command.
    func applying(_ command: BackupCommand, at time: Timestamp) -> Self {
        var writer = self
        switch command {
        case .recordForeignWriter(let start):
            writer = ForeignWriter(noticedAt: time, seriesStart: Swift.max(start, self?.seriesStart ?? start))
        case .setSchedule(nil): writer = nil
        case .setSchedule: writer?.isDismissed = true
        // The confirmation holds for one series, so that a later clone does not inherit it.
        case .startSeries: if writer?.isDismissed == true { writer = nil }
        case .succeeded, .failed, .registerSeal, .flush: break
        }
        return writer
    }
}

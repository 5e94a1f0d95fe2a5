internal import ByteCodec

/// When the entries of a ``LogSegment`` were committed, by the clock of the leader that shipped them.
///
/// A write is committed after it began and before it is acknowledged, so these times map a moment to a log position
/// whatever the proposers' clocks showed.
package struct CommitTimes: Equatable, Sendable {
    /// Dates the entries that follow the previous mark.
    package struct Mark: Equatable, Sendable {
        package var lastIndex: UInt64
        package var time: Timestamp
        /// If false, `time` is only an upper bound, as for the entries of an earlier leader.
        package var isExact: Bool

        package init(lastIndex: UInt64, time: Timestamp, isExact: Bool) {
            self.lastIndex = lastIndex
            self.time = time
            self.isExact = isExact
        }
    }

    /// Clocks disagree if they differ by more milliseconds than this. A smaller difference may be a message's delay.
    package static let skewTolerance: Int64 = 5_000

    /// Sorted by index.
    package let marks: [Mark]
    /// The largest difference between the leader's clock and a peer's when the segment was shipped.
    package let skewMilliseconds: UInt32

    package init(marks: [Mark], skewMilliseconds: UInt32 = 0) {
        self.marks = marks
        self.skewMilliseconds = skewMilliseconds
    }

    /// Returns the mark that dates an entry.
    package func mark(of index: UInt64) -> Mark? {
        var range = marks.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = marks[middle].lastIndex < index ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return marks.dropFirst(range.lowerBound).first
    }

    /// Whether an entry comes after `moment`. The proposer's time decides only without an exact commit time, and only
    /// if the upper bound does not contradict it.
    func isEntry(_ index: UInt64, proposedAt: Timestamp?, after moment: Timestamp) -> Bool {
        guard let mark = mark(of: index) else { return proposedAt ?? moment > moment }
        if mark.isExact { return mark.time > moment }
        guard let proposedAt else { return false }
        return (proposedAt > mark.time.adding(milliseconds: Self.skewTolerance) ? mark.time : proposedAt) > moment
    }

    func encode(to bytes: inout [UInt8]) {
        bytes.write(list: marks) {
            $0.write($1.lastIndex)
            $0.write($1.time)
            $0.write($1.isExact)
        }
        bytes.write(skewMilliseconds)
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        marks = try reader.list(max: LogSegment.byteCountMax) { reader throws(DecodingFailure) in
            Mark(lastIndex: try reader.number(), time: try reader.timestamp(), isExact: try reader.flag())
        }
        skewMilliseconds = try reader.number()
    }
}

package import State
internal import Synchronization

/// A step of a node's clock against its monotonic clock.
package struct ClockJump: Equatable, Sendable {
    /// A step of up to this many milliseconds does not count.
    package static let tolerance: Int64 = 2_000

    /// The last log entry that was committed before the jump.
    package let index: UInt64
    package let from: Timestamp
    package let to: Timestamp

    package init(index: UInt64, from: Timestamp, to: Timestamp) {
        self.index = index
        self.from = from
        self.to = to
    }

    package var isBackward: Bool { to < from }
}

/// Remembers when this node saw log entries committed, and where its clock jumped, for the continuous backup.
/// Thread-safe.
package final class CommitTimeRecorder: Sendable {
    private struct History {
        /// Sorted by index. The first is never exact, since it stands for all earlier entries.
        var marks: [CommitTimes.Mark] = []
        var jumps: [ClockJump] = []
        var lastReading: ClusterClock.Reading?
    }

    /// Limits the memory. Commits within one millisecond share a mark, and the newer half is always kept.
    static let marksMax = 16_384
    private static let jumpsMax = 100

    private let readClocks: @Sendable () -> ClusterClock.Reading
    private let history = Mutex(History())

    init(readClocks: @escaping @Sendable () -> ClusterClock.Reading = { .now }) { self.readClocks = readClocks }

    /// - Parameter isExact: Whether this node has committed the entries itself, and has told nobody yet.
    func recordCommit(_ entries: ClosedRange<UInt64>, isExact: Bool) {
        history.withLock { history in
            let time = readTime(&history)
            if history.marks.last?.lastIndex != entries.lowerBound - 1 {
                history.marks.append(.init(lastIndex: entries.lowerBound - 1, time: time, isExact: false))
            }
            if let last = history.marks.last, last.time == time, last.isExact == isExact { history.marks.removeLast() }
            history.marks.append(.init(lastIndex: entries.upperBound, time: time, isExact: isExact))
            if history.marks.count >= Self.marksMax - 1 { Self.thinOut(&history.marks) }
        }
    }

    /// Looks for a jump. A jump is dated only as exactly as the interval between these calls or commits.
    package func checkClock() { history.withLock { _ = readTime(&$0) } }

    /// The oldest jump that has not been removed.
    package var firstJump: ClockJump? { history.withLock { $0.jumps.first } }

    package func remove(_ jump: ClockJump) { history.withLock { $0.jumps.removeAll { $0 == jump } } }

    /// Returns the marks that date these entries.
    package func marks(of entries: ClosedRange<UInt64>) -> [CommitTimes.Mark] {
        history.withLock { history in
            let start = history.marks.lastIndex { $0.lastIndex < entries.lowerBound }.map { $0 + 1 } ?? 0
            let marks = history.marks[start...]
            return Array(marks.firstIndex { $0.lastIndex >= entries.upperBound }.map { marks[...$0] } ?? marks)
        }
    }

    private func readTime(_ history: inout History) -> Timestamp {
        let reading = readClocks()
        if let last = history.lastReading, abs(reading.offset - last.offset) > ClockJump.tolerance {
            let from = Timestamp(millisecondsSince1970: last.wall)
            let jump = ClockJump(
                index: history.marks.last?.lastIndex ?? 0, from: from,
                to: from.adding(milliseconds: reading.offset - last.offset))
            history.jumps = history.jumps.suffix(Self.jumpsMax - 1) + [jump]
        }
        history.lastReading = reading
        return Timestamp(millisecondsSince1970: reading.wall)
    }

    /// Keeps every 16th mark of the older half, as an upper bound.
    private static func thinOut(_ marks: inout [CommitTimes.Mark]) {
        let bounds = stride(from: 15, to: marksMax / 2, by: 16).map {
            CommitTimes.Mark(lastIndex: marks[$0].lastIndex, time: marks[$0].time, isExact: false)
        }
        marks.replaceSubrange(..<(marksMax / 2), with: bounds)
    }
}

extension ClusterClock {
    /// The largest difference between this node's clock and a peer's.
    package var skewMilliseconds: UInt32 {
        UInt32(clamping: reports.values.map(\.millisecondsAhead.magnitude).max() ?? 0)
    }
}

internal import Synchronization

/// Caches the result of a scan over watched rows, so that a watcher who pages through old changes needs only one scan.
/// Thread-safe.
///
/// Cached rows need no invalidation: a row that has changed since the scan has a higher log index, where a later search
/// finds it.
final class CatchUpCache: Sendable {
    /// Identifies what was scanned.
    struct Key: Equatable, Sendable {
        let watched: any WatchedResources
        let readablePrefixes: Set<[UInt8]>?

        static func == (left: Key, right: Key) -> Bool {
            func isSame<Watched: WatchedResources>(_ watched: Watched) -> Bool { watched == right.watched as? Watched }
            return left.readablePrefixes == right.readablePrefixes && isSame(left.watched)
        }
    }

    /// The rows whose last change falls in a range of log entries, in log order.
    final class Rows: Sendable {
        let logRange: ClosedRange<UInt64>
        private let locators: [(index: UInt64, keyEnd: Int)]
        private let keys: [UInt8]

        /// Keeps only the oldest rows if they would exceed half of the cache's size.
        init(_ sortedRows: [(index: UInt64, key: [UInt8])], in logRange: ClosedRange<UInt64>) {
            var locators: [(index: UInt64, keyEnd: Int)] = []
            var keys: [UInt8] = []
            var lastIndex: UInt64 = logRange.upperBound
            for row in sortedRows {
                if let last = locators.last, last.index < row.index,
                    16 * locators.count + keys.count > CatchUpCache.byteCountMax / 2
                {
                    lastIndex = last.index
                    break
                }
                keys += row.key
                locators.append((row.index, keys.count))
            }
            self.logRange = logRange.lowerBound...lastIndex
            self.locators = locators
            self.keys = keys
        }

        fileprivate var byteCount: Int { 16 * locators.capacity + keys.capacity }

        /// Returns at most `limit` rows, plus any further rows that the last included log entry changed.
        func rows(in range: ClosedRange<UInt64>, limit: Int) -> [(index: UInt64, key: [UInt8])] {
            var low = 0
            var high = locators.count
            while low < high {
                let middle = (low + high) / 2
                if locators[middle].index < range.lowerBound { low = middle + 1 } else { high = middle }
            }
            var rows: [(index: UInt64, key: [UInt8])] = []
            for position in low..<locators.count {
                let (index, keyEnd) = locators[position]
                guard index <= range.upperBound, rows.count < limit || index == rows.last?.index else { break }
                rows.append((index, Array(keys[(position == 0 ? 0 : locators[position - 1].keyEnd)..<keyEnd])))
            }
            return rows
        }
    }

    private struct Entry {
        let key: Key
        let rows: Rows
        var usedAt: ContinuousClock.Instant
    }

    private static let byteCountMax = 64 << 20
    /// Maximum number of cache entries. This also bounds the memory of their keys.
    private static let countMax = 32
    private static let idleTimeout = Swift.Duration.seconds(30)

    private let entries = Mutex<[Entry]>([])

    /// - Returns: The rows of a cached scan that covers the log index, if there is one.
    func rows(for key: Key, from index: UInt64) -> Rows? {
        entries.withLock { entries in
            guard let position = entries.firstIndex(where: { $0.rows.logRange.contains(index) && $0.key == key }) else {
                return nil
            }
            entries[position].usedAt = .now
            return entries[position].rows
        }
    }

    func insert(_ rows: Rows, for key: Key) {
        entries.withLock { entries in
            entries.sort { $0.usedAt < $1.usedAt }
            entries.append(Entry(key: key, rows: rows, usedAt: .now))
            while entries.count > Self.countMax
                || entries.count > 1 && entries.reduce(0, { $0 + $1.rows.byteCount }) > Self.byteCountMax
            {
                entries.removeFirst()
            }
        }
    }

    func removeIdle() { entries.withLock { $0.removeAll { .now - $0.usedAt > Self.idleTimeout } } }
}

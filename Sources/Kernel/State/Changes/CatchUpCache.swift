internal import Synchronization

/// Keeps what a walk over watched rows has found, so that the later pages of a catch-up need no walk of their own. Safe from any thread.
///
/// Cached rows need no invalidation: a row that has changed since the walk has a higher index, and a later search finds it there.
final class CatchUpCache: Sendable {
    /// What was walked.
    struct Key: Equatable, Sendable {
        let watched: any WatchedResources
        let reach: Set<[UInt8]>?

        static func == (left: Key, right: Key) -> Bool {
            func isSame<Watched: WatchedResources>(_ watched: Watched) -> Bool { watched == right.watched as? Watched }
            return left.reach == right.reach && isSame(left.watched)
        }
    }

    /// The rows whose last change lay in a part of the log, in the order of the log.
    final class Rows: Sendable {
        let entries: ClosedRange<UInt64>
        private let places: [(index: UInt64, keyEnd: Int)]
        private let keys: [UInt8]

        /// Keeps the oldest rows, up to half of the cache.
        init(_ sorted: [(index: UInt64, key: [UInt8])], in entries: ClosedRange<UInt64>) {
            var (places, keys, end): ([(index: UInt64, keyEnd: Int)], [UInt8], UInt64) = ([], [], entries.upperBound)
            for row in sorted {
                if let last = places.last, last.index < row.index, 16 * places.count + keys.count > CatchUpCache.byteCountMax / 2 {
                    end = last.index
                    break
                }
                keys += row.key
                places.append((row.index, keys.count))
            }
            (self.entries, self.places, self.keys) = (entries.lowerBound...end, places, keys)
        }

        fileprivate var byteCount: Int { 16 * places.capacity + keys.capacity }

        /// At most `limit` rows, unless the last entry of the log has changed more.
        func rows(in range: ClosedRange<UInt64>, limit: Int) -> [(index: UInt64, key: [UInt8])] {
            var (low, high) = (0, places.count)
            while low < high {
                let middle = (low + high) / 2
                if places[middle].index < range.lowerBound { low = middle + 1 } else { high = middle }
            }
            var rows: [(index: UInt64, key: [UInt8])] = []
            for place in low..<places.count {
                let (index, keyEnd) = places[place]
                guard index <= range.upperBound, rows.count < limit || index == rows.last?.index else { break }
                rows.append((index, Array(keys[(place == 0 ? 0 : places[place - 1].keyEnd)..<keyEnd])))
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
    /// Also bounds the memory of the keys.
    private static let countMax = 32
    private static let idleTimeout = Swift.Duration.seconds(30)

    private let entries = Mutex<[Entry]>([])

    /// - Returns: The rows of a walk that covered that entry of the log.
    func rows(for key: Key, from index: UInt64) -> Rows? {
        entries.withLock { entries in
            guard let place = entries.firstIndex(where: { $0.rows.entries.contains(index) && $0.key == key }) else { return nil }
            entries[place].usedAt = .now
            return entries[place].rows
        }
    }

    func insert(_ rows: Rows, for key: Key) {
        entries.withLock { entries in
            entries.sort { $0.usedAt < $1.usedAt }
            entries.append(Entry(key: key, rows: rows, usedAt: .now))
            while entries.count > Self.countMax || entries.count > 1 && entries.reduce(0, { $0 + $1.rows.byteCount }) > Self.byteCountMax {
                entries.removeFirst()
            }
        }
    }

    func removeIdle() { entries.withLock { $0.removeAll { .now - $0.usedAt > Self.idleTimeout } } }
}

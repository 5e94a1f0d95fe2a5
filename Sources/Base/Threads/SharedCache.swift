public import Synchronization

/// A bounded, read-mostly cache shared by many threads. A thread finds entries that it has used before without taking
/// the shared lock.
///
/// A thread may therefore see a value that another thread has replaced, so lookups take a validity check. When the
/// cache is full, a random eighth of its entries is evicted. Thread-safe.
public final class SharedCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline let countMax: Int
    @usableFromInline let shared = Mutex<[Key: Value]>([:])
    @usableFromInline let threadCaches = PerThread<[Key: Value]>([:])

    @inlinable public init(countMax: Int) { self.countMax = countMax }

    @inlinable public var values: [Value] { shared.withLock { Array($0.values) } }

    @inlinable
    public func value(for key: Key, where isValid: (Value) -> Bool = { _ in true }) -> Value? {
        if let value = threadCaches.withLocal({ $0[key] }), isValid(value) { return value }
        // Fill the thread's cache under the shared lock, so that it cannot keep an entry that was removed meanwhile.
        return shared.withLock { shared in
            guard let position = shared.index(forKey: key), isValid(shared[position].value) else { return nil }
            // Use the stored key, not the caller's: a key may be a whole policy, and each thread would otherwise keep
            // its own copy.
            let entry = shared[position]
            threadCaches.withLocal { $0[entry.key] = entry.value }
            return entry.value
        }
    }

    /// Returns the cached value, creating it if needed. All threads get the same value until it is evicted.
    ///
    /// - Parameter make: Runs under the shared lock.
    @inlinable
    public func value(for key: Key, orMake make: () -> Value) -> Value {
        if let value = threadCaches.withLocal({ $0[key] }) { return value }
        return shared.withLock { shared in
            let value = shared[key] ?? make()
            store(value, for: key, in: &shared)
            return value
        }
    }

    @inlinable public func insert(_ value: Value, for key: Key) { shared.withLock { store(value, for: key, in: &$0) } }

    @inlinable
    public func removeValue(for key: Key) {
        shared.withLock { shared in
            if shared.removeValue(forKey: key) != nil { threadCaches.forEach { $0[key] = nil } }
        }
    }

    @inlinable
    public func removeAll(where shouldRemove: (Value) -> Bool) {
        shared.withLock { shared in
            guard !shared.isEmpty else { return }
            let remaining = shared.filter { !shouldRemove($0.value) }
            threadCaches.forEach { cache in cache = cache.filter { remaining[$0.key] != nil && !shouldRemove($0.value) }
            }
            shared = remaining
        }
    }

    @inlinable
    func store(_ value: Value, for key: Key, in shared: inout [Key: Value]) {
        if shared.count >= countMax, shared[key] == nil {
            // Evicting the oldest would miss on every lookup once more keys than fit are used in turn. Evicting
            // neighbours would leave long probe sequences in the rest of the table.
            let first = Int.random(in: 0..<min(8, shared.count))
            let evicted = shared.keys.enumerated().compactMap { $0.offset % 8 == first ? $0.element : nil }
            for key in evicted { shared[key] = nil }
            threadCaches.forEach { cache in
                for key in evicted where !cache.isEmpty { cache[key] = nil }
            }
        }
        shared[key] = value
        threadCaches.withLocal { $0[key] = value }
    }
}

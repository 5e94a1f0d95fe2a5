public import Synchronization

/// A bounded dictionary for what many threads look up and few change. A thread finds what it has used before without a shared lock.
///
/// So a thread may still find a value that another thread has replaced: each look-up says what a valid value is. When the cache is full, all
/// entries are dropped. Safe from any thread.
public final class SharedCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline let countMax: Int
    @usableFromInline let shared = Mutex<[Key: Value]>([:])
    @usableFromInline let used = PerThread<[Key: Value]>([:])

    @inlinable public init(countMax: Int) { self.countMax = countMax }

    @inlinable public var values: [Value] { shared.withLock { Array($0.values) } }

    @inlinable
    public func value(for key: Key, where isValid: (Value) -> Bool = { _ in true }) -> Value? {
        if let value = used.withOwn({ $0[key] }), isValid(value) { return value }
        // Under the shared lock, so that no thread keeps an entry that was removed meanwhile.
        return shared.withLock { shared in
            guard let place = shared.index(forKey: key), isValid(shared[place].value) else { return nil }
            // The stored key, not the caller's: a key may be a whole policy, and each thread would keep its own copy.
            let entry = shared[place]
            used.withOwn { $0[entry.key] = entry.value }
            return entry.value
        }
    }

    /// The same value for all threads, until the cache is full.
    ///
    /// - Parameter make: Runs under the shared lock.
    @inlinable
    public func value(for key: Key, orMake make: () -> Value) -> Value {
        if let value = used.withOwn({ $0[key] }) { return value }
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
            if shared.removeValue(forKey: key) != nil { used.forEach { $0[key] = nil } }
        }
    }

    @inlinable
    public func removeAll(where isOld: (Value) -> Bool) {
        shared.withLock { shared in
            guard !shared.isEmpty else { return }
            let kept = shared.filter { !isOld($0.value) }
            used.forEach { own in own = own.filter { kept[$0.key] != nil && !isOld($0.value) } }
            shared = kept
        }
    }

    @inlinable
    func store(_ value: Value, for key: Key, in shared: inout [Key: Value]) {
        if shared.count >= countMax, shared[key] == nil {
            shared.removeAll()
            used.forEach { $0.removeAll() }
        }
        shared[key] = value
        used.withOwn { $0[key] = value }
    }
}

import Testing

@testable import Threads

@Suite("Per-thread values and the shared cache", .timeLimit(.minutes(5)))
struct SharedCacheTests {
    private func onAnotherThread(_ body: @escaping @Sendable () -> Void) { WorkerThread("test", body).join() }

    @Test func `no change is lost when there are more threads than values`() {
        let counts = PerThread(0)
        let threads = (0..<100).map { _ in WorkerThread("test") { for _ in 0..<100 { counts.withLocal { $0 += 1 } } } }
        for thread in threads { thread.join() }
        var total = 0
        counts.forEach { total += $0 }
        #expect(total == 10_000)
    }

    @Test func `a thread sees another thread's replacement for a stale value`() {
        let cache = SharedCache<String, Int>(countMax: 8)
        cache.insert(1, for: "a")
        onAnotherThread { cache.insert(2, for: "a") }
        #expect(cache.value(for: "a") { $0 >= 2 } == 2)
        #expect(cache.value(for: "a") { $0 >= 3 } == nil)
    }

    @Test func `a value removed by one thread is gone for all threads`() {
        let cache = SharedCache<String, Int>(countMax: 3)
        for (value, key) in ["a", "b", "c"].enumerated() { cache.insert(value, for: key) }
        onAnotherThread {
            cache.removeValue(for: "a")
            cache.removeAll { $0 == 1 }
        }
        #expect(["a", "b", "c"].map { cache.value(for: $0) } == [nil, nil, 2])
    }

    @Test(arguments: [1, 3, 100]) func `a full cache evicts an eighth, for all threads`(countMax: Int) {
        let cache = SharedCache<Int, Int>(countMax: countMax)
        for key in 0..<200 {
            onAnotherThread { cache.insert(key, for: key) }
            let found = (0...key).compactMap { cache.value(for: $0) }
            #expect(found.last == key && found == cache.values.sorted())
            #expect(min(key + 1, countMax * 7 / 8)...countMax ~= found.count)
        }
    }

    @Test func `most lookups hit when slightly more keys than fit are used in turn`() {
        let cache = SharedCache<Int, Int>(countMax: 1_000)
        var missCount = 0
        for use in 0..<11_000 where cache.value(for: use % 1_100) == nil {
            cache.insert(use, for: use % 1_100)
            missCount += 1
        }
        #expect(missCount < 5_500)
    }

    @Test func `threads share one instance of a key`() {
        final class Key: Hashable, Sendable {
            static func == (a: Key, b: Key) -> Bool { true }
            func hash(into hasher: inout Hasher) {}
        }
        let (cache, first) = (SharedCache<Key, Int>(countMax: 8), Key())
        cache.insert(1, for: first)
        onAnotherThread { _ = cache.value(for: Key()) }
        var held: Set<ObjectIdentifier> = []
        cache.threadCaches.forEach { held.formUnion($0.keys.map { ObjectIdentifier($0) }) }
        #expect(held == [ObjectIdentifier(first)])
    }

    @Test func `a value is created once for all threads`() {
        let (cache, made) = (SharedCache<String, Int>(countMax: 8), PerThread(0))
        let threads = (1...8).map { number in
            WorkerThread("test") {
                let value = cache.value(for: "a", orMake: { number })
                if value == number { made.withLocal { $0 += 1 } }
            }
        }
        for thread in threads { thread.join() }
        var count = 0
        made.forEach { count += $0 }
        #expect(count == 1)
    }
}

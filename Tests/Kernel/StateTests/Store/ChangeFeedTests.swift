import Synchronization
import Testing

@testable import State
@testable import StateSupport

struct ChangeFeedTests {
    private final class ReceivedNotices: Sendable {
        let notices = Mutex<[ChangeFeed.ChangeNotice]>([])

        var indexes: [UInt64] { notices.withLock { $0.map(\.index) } }
    }

    private let feed = ChangeFeed()

    private func key(_ name: String, _ account: AccountID = StoreFixture.account) -> ResourceKey {
        ResourceKey(account: account, name: name)
    }

    private func filter(names: [String] = [], prefixes: [String] = []) -> ResourceFilter {
        ResourceFilter(names: names.map { key($0) }, prefixes: prefixes.map { key($0) })
    }

    private func wait(for filter: ResourceFilter) throws -> (
        subscription: ChangeFeed.Subscription, heard: ReceivedNotices
    ) {
        let subscription = feed.subscribe(to: filter, appliedIndex: 0)
        let heard = ReceivedNotices()
        #expect(feed.wait(subscription, after: 0) { news in heard.notices.withLock { $0.append(news) } } == nil)
        return (subscription, heard)
    }

    @Test func `a change wakes only the watchers of its name and prefixes, once each`() throws {
        let named = try [filter(names: ["a/b"]), filter(prefixes: ["a/"]), filter(prefixes: ["a/b", ""])].map(wait)
        let others = try [filter(names: ["a/", "a/bc"]), filter(prefixes: ["a/bc", "b", "A"])].map(wait)
        feed.recordChange(key("a/b", StoreFixture.otherAccount), at: 4)
        feed.recordChange(key("a/b"), at: 5)
        feed.recordChange(key("a/b"), at: 6)
        #expect(named.map(\.heard.indexes) == [[5], [5], [5]] && others.map(\.heard.indexes) == [[], []])
        #expect((named + others).map { feed.stopWaiting($0.subscription) } == [false, false, false, true, true])
    }

    @Test func `ending a watcher keeps the others with the same prefix`() throws {
        let watchers = try [filter(prefixes: ["a/"]), filter(prefixes: ["a/"]), filter(prefixes: ["b/"])].map(wait)
        for index in [0, 2] { feed.unsubscribe(watchers[index].subscription) }
        feed.recordChange(key("a/b"), at: 1)
        #expect(watchers.map(\.heard.indexes) == [[], [1], []])
    }

    @Test func `a change between a read and the wait is not missed`() throws {
        feed.recordChange(key("a"), at: 7)
        let subscription = feed.subscribe(to: filter(names: ["a"]), appliedIndex: 6)
        #expect(
            feed.wait(subscription, after: 6) { _ in } == ChangeFeed.ChangeNotice(unchangedUpToIndex: 6, index: 7),
            "from before the subscription")
        feed.recordChange(key("b"), at: 8)
        feed.recordChange(key("a"), at: 9)
        #expect(feed.wait(subscription, after: 7) { _ in } == ChangeFeed.ChangeNotice(unchangedUpToIndex: 8, index: 9))
        #expect(feed.wait(subscription, after: 9) { _ in } == nil)
    }

    @Test func `the feed returns nil for changes that it no longer retains`() throws {
        let all = filter(prefixes: [""])
        #expect(feed.changedResources(all, after: 0) == nil, "without a watcher")
        let subscription = feed.subscribe(to: all, appliedIndex: 0)
        let half = UInt64(ChangeFeed.changesMin)
        let last = UInt64(2 * ChangeFeed.changesMin + 1)
        for index in 1...last { feed.recordChange(key("s\(index)"), at: index) }
        #expect(
            feed.changedResources(all, after: half - 1) == nil
                && feed.changedResources(all, after: half)?.count == Int(last - half))
        feed.unsubscribe(subscription)
        for _ in 1..<ChangeFeed.idleTicksMax { feed.tick() }
        #expect(feed.changedResources(all, after: last - 1) == [key("s\(last)")])
        feed.tick()
        #expect(feed.changedResources(all, after: last) == nil)
    }

    @Test func `a snapshot wakes all watchers and leaves the changes that it covers unknown`() throws {
        let watcher = try wait(for: filter(names: ["a"]))
        feed.invalidateAll(at: 100)
        #expect(watcher.heard.notices.withLock { $0 } == [ChangeFeed.ChangeNotice(unchangedUpToIndex: 0, index: 100)])
        #expect(feed.changedResources(filter(names: ["a"]), after: 99) == nil)
    }

    @Test func `a repeated name is stored once`() {
        let repeated = filter(names: Array(repeating: "a", count: 1_000))
        #expect(repeated.names.capacity < 8 && repeated.byteCount == filter(names: ["a"]).byteCount)
    }
}

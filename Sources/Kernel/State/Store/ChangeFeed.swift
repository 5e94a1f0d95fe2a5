internal import Synchronization

/// Selects watched resources by exact name and by name prefix.
package struct ResourceFilter: Equatable, Sendable {
    package let names: Set<ResourceKey>
    /// No prefix in this list starts with another one.
    package let prefixes: [ResourceKey]

    package init(names: some Sequence<ResourceKey>, prefixes: some Sequence<ResourceKey>) {
        var shortestPrefixes: [ResourceKey] = []
        for prefix in prefixes.sorted(by: { $0.name.utf8.count < $1.name.utf8.count })
        where !shortestPrefixes.contains(where: prefix.starts) {
            shortestPrefixes.append(prefix)
        }
        // `Set(names)` would reserve room for every repetition of a name.
        self.names = names.reduce(into: []) { $0.insert($1) }
        self.prefixes = shortestPrefixes
    }

    package func matches(_ resource: ResourceKey) -> Bool {
        names.contains(resource) || prefixes.contains(where: resource.starts)
    }

    /// An upper bound on the memory of a subscription with this filter: each name, its slots in two filters, and its
    /// entry in the feed.
    package var byteCount: Int { (prefixes + names).reduce(0) { $0 + 2 * $1.name.utf8.count + 384 } }
}

extension ResourceKey {
    /// Names are ASCII, for which `hasPrefix` compares memory. A loop over the bytes takes a hundred times as long.
    fileprivate func starts(with prefix: ResourceKey) -> Bool {
        account == prefix.account && name.hasPrefix(prefix.name)
    }
}

/// Notifies watchers when a resource that they watch changes, and remembers recent changes. A change costs nothing for
/// watchers of other names.
///
/// The feed is in memory, not part of the replicated state; watchers find older changes in the state. It remembers
/// nothing while the node has no watchers.
///
/// No journal of changes is stored, since it would make each write dirty another page. Instead, each resource's row has
/// the log index of its last change, and a removed resource leaves a row behind (``RemovalsHeader``).
///
/// Written by the apply thread; thread-safe.
package final class ChangeFeed: Sendable {
    /// The feed remembers at least this many changes, and at most twice as many.
    static let changesMin = 2_048
    /// A watcher has no subscription between two API calls, so the feed keeps recording for this many calls of
    /// ``tick()`` without subscribers.
    static let idleTicksMax = 60

    /// Each may hold a resource policy of 20 KB.
    private static let formerStatesMax = 512

    package struct Subscription: Hashable, Sendable {
        fileprivate let number: UInt64
    }

    /// Tells a watcher that it should read the state, and for which range of the log.
    package struct ChangeNotice: Equatable, Sendable {
        /// No watched resource has changed up to this log index.
        package let unchangedUpToIndex: UInt64
        /// A watched resource may have changed up to this log index, which may not be committed yet.
        package let index: UInt64
    }

    private struct Subscriber {
        let filter: ResourceFilter
        var pendingWait: (position: UInt64, wake: @Sendable (ChangeNotice) -> Void)?
    }

    private struct State {
        var subscribers: [Subscription: Subscriber] = [:]
        var byName: [ResourceKey: Set<Subscription>] = [:]
        var byPrefix: [ResourceKey: Set<Subscription>] = [:]
        /// For each account: the lengths of its keys in `byPrefix`, and how many keys have each.
        var prefixLengths: [AccountID: [Int: Int]] = [:]
        var lastSubscriptionNumber: UInt64 = 0
        var idleTicks = 0
        /// Oldest first.
        var changes: [(index: UInt64, resource: ResourceKey)] = []
        /// `changes` is complete after this log index. Nil while the feed is not recording.
        var completeAfterIndex: UInt64?
        var lastIndex: UInt64 = 0
        /// Resources as they were before the log entry that may have changed who can read them. Oldest first.
        var formerStates: [(index: UInt64, state: any ChangedResource)] = []

        func changes(after position: UInt64) -> ArraySlice<(index: UInt64, resource: ResourceKey)> {
            changes[(changes.lastIndex { $0.index <= position }.map { $0 + 1 } ?? 0)...]
        }

        func subscriptions(to resource: ResourceKey) -> [Subscription] {
            var matches = byName[resource].map(Array.init) ?? []
            for (length, _) in prefixLengths[resource.account] ?? [:] where length <= resource.name.utf8.count {
                let prefix = String(decoding: resource.name.utf8.prefix(length), as: UTF8.self)
                matches += byPrefix[ResourceKey(account: resource.account, name: prefix)] ?? []
            }
            return matches
        }

        mutating func adjustPrefixCount(_ prefix: ResourceKey, _ difference: Int) {
            let length = prefix.name.utf8.count
            let count = (prefixLengths[prefix.account]?[length] ?? 0) + difference
            prefixLengths[prefix.account, default: [:]][length] = count == 0 ? nil : count
            if prefixLengths[prefix.account]?.isEmpty == true { prefixLengths[prefix.account] = nil }
        }
    }

    let catchUpCache = CatchUpCache()
    private let state = Mutex(State())

    // MARK: For the apply thread

    /// Records that the log entry at `index` changes the resource. Call it while the entry is being applied.
    package func recordChange(_ resource: ResourceKey, at index: UInt64) {
        let wakeHandlers = state.withLock { state -> [@Sendable (ChangeNotice) -> Void] in
            // Ignores earlier entries, which are reapplied after a transaction has failed.
            guard index >= state.lastIndex else { return [] }
            state.lastIndex = index
            guard let start = state.completeAfterIndex else { return [] }
            if state.changes.count >= 2 * Self.changesMin {
                state.completeAfterIndex = max(start, state.changes[Self.changesMin - 1].index)
                state.changes.removeFirst(Self.changesMin)
            }
            state.changes.append((index, resource))
            return state.subscriptions(to: resource).compactMap { state.subscribers[$0]?.pendingWait.take()?.wake }
        }
        for wake in wakeHandlers { wake(ChangeNotice(unchangedUpToIndex: index - 1, index: index)) }
    }

    /// Remembers a resource before the log entry at `index` changes its policy or tags, so that a watcher who loses
    /// access can be told. `load` runs only while the feed records, so its failure must not affect the entry.
    package func recordFormerState<Change: ChangedResource>(at index: UInt64, _ load: () throws -> Change?) {
        guard state.withLock({ $0.completeAfterIndex != nil }), let former = try? load() else { return }
        state.withLock { state in
            if state.formerStates.count == Self.formerStatesMax { state.formerStates.removeFirst() }
            state.formerStates.append((index, former))
        }
    }

    /// Records that any resource may have changed at this log index.
    func invalidateAll(at index: UInt64) {
        let pendingWaits = state.withLock { state in
            state.lastIndex = index
            (state.changes, state.formerStates) = ([], [])
            state.completeAfterIndex = state.completeAfterIndex.map { _ in index }
            return Array(state.subscribers.keys).compactMap { state.subscribers[$0]?.pendingWait.take() }
        }
        for (position, wake) in pendingWaits { wake(ChangeNotice(unchangedUpToIndex: position, index: index)) }
    }

    // MARK: For watchers

    /// - Parameter appliedIndex: The applier's applied index. The feed knows no changes from before the process
    ///   started.
    package func subscribe(to filter: ResourceFilter, appliedIndex: UInt64) -> Subscription {
        state.withLock { state in
            state.completeAfterIndex = state.completeAfterIndex ?? max(state.lastIndex, appliedIndex)
            state.idleTicks = 0
            state.lastSubscriptionNumber += 1
            let subscription = Subscription(number: state.lastSubscriptionNumber)
            state.subscribers[subscription] = Subscriber(filter: filter)
            for name in filter.names { state.byName[name, default: []].insert(subscription) }
            for prefix in filter.prefixes {
                if state.byPrefix[prefix] == nil { state.adjustPrefixCount(prefix, 1) }
                state.byPrefix[prefix, default: []].insert(subscription)
            }
            return subscription
        }
    }

    package func unsubscribe(_ subscription: Subscription) {
        // Returns the subscriber, so that it is released outside the lock.
        _ = state.withLock { state -> Subscriber? in
            guard let subscriber = state.subscribers.removeValue(forKey: subscription) else { return nil }
            for name in subscriber.filter.names {
                state.byName[name]?.remove(subscription)
                if state.byName[name]?.isEmpty == true { state.byName[name] = nil }
            }
            for prefix in subscriber.filter.prefixes {
                state.byPrefix[prefix]?.remove(subscription)
                guard state.byPrefix[prefix]?.isEmpty == true else { continue }
                state.byPrefix[prefix] = nil
                state.adjustPrefixCount(prefix, -1)
            }
            return subscriber
        }
    }

    /// Calls `wake` once, on the apply thread, at the next change that matches the subscription. `wake` must not block.
    ///
    /// - Parameter position: The log index up to which the watcher knows all changes.
    /// - Returns: A notice if there may already be changes after `position`, in which case `wake` is not called.
    package func wait(
        _ subscription: Subscription, after position: UInt64, _ wake: @escaping @Sendable (ChangeNotice) -> Void
    ) -> ChangeNotice? {
        state.withLock { state in
            guard let filter = state.subscribers[subscription]?.filter, let start = state.completeAfterIndex else {
                return nil
            }
            guard start <= position else { return ChangeNotice(unchangedUpToIndex: position, index: start) }
            if let first = state.changes(after: position).first(where: { filter.matches($0.resource) }) {
                return ChangeNotice(unchangedUpToIndex: first.index - 1, index: first.index)
            }
            state.subscribers[subscription]?.pendingWait = (position, wake)
            return nil
        }
    }

    /// Cancels the wait.
    ///
    /// - Returns: Whether the subscription was still waiting. If so, none of its resources changed in the entries
    ///   applied before this call.
    package func stopWaiting(_ subscription: Subscription) -> Bool {
        state.withLock { $0.subscribers[subscription]?.pendingWait.take() } != nil
    }

    /// Returns the matching resources that log entries after `position` have changed, including entries that are being
    /// applied.
    ///
    /// - Returns: Nil if the feed no longer covers that range.
    package func changedResources(_ filter: ResourceFilter, after position: UInt64) -> Set<ResourceKey>? {
        let changes = state.withLock { state in
            state.completeAfterIndex.flatMap { $0 <= position ? Array(state.changes(after: position)) : nil }
        }
        return changes.map { Set($0.lazy.map(\.resource).filter(filter.matches)) }
    }

    /// Returns what ``recordFormerState(at:_:)`` still has of a changed resource, from the entries after `position`.
    package func formerStates<Change: ChangedResource>(of change: Change, after position: UInt64) -> [Change] {
        state.withLock(\.formerStates).compactMap { $0.index > position ? $0.state as? Change : nil }
            .filter { $0.resource == change.resource }
    }

    /// Evicts idle entries from the catch-up cache, and stops recording once there have been no subscribers for
    /// ``idleTicksMax`` calls. Call it about once a second.
    package func tick() {
        catchUpCache.removeIdle()
        state.withLock { state in
            guard state.subscribers.isEmpty, state.completeAfterIndex != nil else { return }
            state.idleTicks += 1
            if state.idleTicks >= Self.idleTicksMax {
                state.completeAfterIndex = nil
                (state.changes, state.formerStates) = ([], [])
            }
        }
    }
}

internal import API
internal import NIOCore
internal import State
internal import Synchronization

/// One waiting watch call. It searches the state when the ``ChangeFeed`` reports a watched resource, and responds if
/// the caller may see the change.
///
/// Neither the timing nor the content of a response reveals a change that the caller may not see.
///
/// Sendable because, except for `isFinished`, it is only used on its call's event loop.
final class Watcher: @unchecked Sendable {
    /// The maximum work for one search on the event loop, roughly in microseconds.
    private static let inlineSearchCostMax = 1_000
    /// The delay after a change that the caller may not see. Without it, a stream of such changes would cost a search
    /// and a commit each.
    private static let hiddenChangeDelay = TimeAmount.milliseconds(50)
    /// Waits of at least this length are ended by ``WatcherRegistry``, up to a second early. Idle watchers then leave
    /// and return in groups that share thread wake-ups and the read barrier. They also need no timer, whose
    /// cancellation scans all timers of the event loop.
    private static let longWaitThreshold = TimeAmount.seconds(10)

    /// A node whose apply thread is stuck for this long sends no heartbeat, since it may be holding back a change.
    private static let applyBusySecondsMax = 2.0

    /// How many changes a call's first search loads, and how many each later search does. The first loads one page,
    /// since the next call would load the rest again. Later ones skip changes that are hidden from the caller.
    private static let searchLimits = (first: VisibleChanges.changesMax, later: 16_000)
    /// A call that is still searching this long after its deadline responds with its progress, before the client times
    /// out and starts over.
    private static let gracePeriod = TimeAmount.seconds(2)

    private let call: Call
    private let watchSet: WatchSet
    /// The log index acknowledged before the call began. The response covers all changes up to it, however short the
    /// wait.
    private let acknowledgedIndex: UInt64
    /// The ``LogHistory`` to which the call's cursor belongs.
    private let history: [UInt8]
    private let isFinished = Atomic(false)
    /// The caller has been told of all changes up to this log index.
    private var position: UInt64
    /// The resources held while the call is waiting; nil once it has ended.
    private var activeWait:
        (promise: EventLoopPromise<VisibleChanges>, poll: LongPoll, subscription: ChangeFeed.Subscription)?
    private var timer: Scheduled<Void>?
    private var delayTimer: Scheduled<Void>?
    private var hasTimedOut = false
    /// Whether a change that the caller may not see has woken the call. Its searches are then offloaded, and queue with
    /// the caller's other work instead of running on the event loop.
    private var hadHiddenChange = false
    private var deadline = NIODeadline.distantFuture
    /// How far a heartbeat moves the deadline, and the limit for that.
    private var renewal = (wait: TimeAmount.zero, end: NIODeadline.distantPast)
    private var searchLimit = Watcher.searchLimits.first
    /// The error to return, such as the loss of the caller's credentials. It is held until the deadline, since an
    /// immediate error would reveal the change that woke the call.
    private var deferredError: APIError?

    private var feed: ChangeFeed { call.store.changeFeed }
    var applier: Applier { call.services.state.applier }
    private var watchers: WatcherRegistry { call.services.state.component(WatcherRegistry.self) }

    /// - Parameter call: A call that has passed the read barrier.
    init(_ call: Call, _ watchSet: WatchSet, after position: UInt64, acknowledgedIndex: UInt64, history: [UInt8]) {
        self.call = call
        self.history = history
        self.watchSet = watchSet
        self.position = position
        self.acknowledgedIndex = acknowledgedIndex
    }

    /// - Parameter extendedWait: How long heartbeats may keep the call waiting in all.
    /// - Throws: ThrottlingException if the node has no room for another watcher.
    func run(for wait: TimeAmount, extendedUpTo extendedWait: TimeAmount) throws(APIError) -> Reply<VisibleChanges> {
        let poll = try LongPoll(
            call, byteCount: watchSet.byteCount, interrupt: { self.interrupt() }, evict: { self.evict() })
        let subscription = feed.subscribe(to: watchSet.filter, appliedIndex: applier.appliedIndex)
        let promise = call.eventLoop.makePromise(of: VisibleChanges.self)
        activeWait = (promise, poll, subscription)
        deadline = .now() + wait
        renewal = (wait, .now() + extendedWait)
        let isLong = wait >= Self.longWaitThreshold
        watchers.add(self, expiring: isLong ? deadline : .distantFuture)
        if !isLong { timer = call.eventLoop.scheduleTask(deadline: deadline) { self.handleTimeout() } }
        let visibleIndex = max(position, applier.visibleIndex)
        if visibleIndex < acknowledgedIndex,
            feed.changedResources(watchSet.filter, after: visibleIndex)?.isEmpty != true
        {
            // Searching now would miss a change that is already acknowledged.
            whenVisible(through: acknowledgedIndex) { $0.searchForChanges() }
        } else {
            searchForChanges()
        }
        return .later(promise.futureResult)
    }

    /// Ends or renews a long wait because its deadline has come. Callable from any thread.
    func expire() { onEventLoop { if !$0.renewWait() { $0.handleTimeout() } } }

    /// Responds immediately, with no changes and the current position. Callable from any thread.
    func interrupt() {
        onEventLoop {
            $0.stopWaiting()
            $0.answerWithoutChanges()
        }
    }

    /// Responds with `ReadAgain` if the caller's rights have changed. Callable from any thread.
    func checkRights() {
        guard watchSet.rights != nil else { return }
        onEventLoop {
            let call = $0.call.withCurrentTime()
            guard let permissions = try? call.watchPermissions(), $0.watchSet.hasOutdatedRights(permissions, call)
            else { return }
            $0.handleSearchResult(
                .success(VisibleChanges(position: $0.position, mustReadAgain: true)), through: 0, false)
        }
    }

    private func evict() { onEventLoop { $0.end(.failure(APIError.tooManyWatchers)) } }

    private func onEventLoop(_ body: @escaping @Sendable (Watcher) -> Void) {
        guard !isFinished.load(ordering: .relaxed) else { return }
        call.eventLoop.execute { if self.activeWait != nil { body(self) } }
    }

    // MARK: Steps

    private func searchForChanges(afterWakeUp: Bool = false) {
        let call = call.withCurrentTime()
        let watched = watchSet
        let position = position
        let end = applier.visibleIndex
        let limit = searchLimit
        @Sendable func search(costMax: Int) -> Result<VisibleChanges?, APIError> {
            Result { () throws(APIError) in
                try VisibleChanges.search(
                    watched, after: position, through: end, limit: limit, costMax: costMax, call)
            }
        }
        let searchResult = hadHiddenChange ? .success(nil) : search(costMax: Self.inlineSearchCostMax)
        guard case .success(nil) = searchResult else {
            return handleSearchResult(searchResult, through: end, afterWakeUp)
        }
        let offloadedSearch = Reply.result { [watchers] () throws(APIError) in
            try call.offload(extraByteCount: watched.byteCount) {
                watchers.trackSearch {
                    self.isFinished.load(ordering: .relaxed) ? .success(nil) : search(costMax: .max)
                }
            }
        }
        _ = offloadedSearch.map { result in
            guard self.activeWait != nil else { return }
            switch result {
            case .success(let searchResult): self.handleSearchResult(searchResult, through: end, afterWakeUp)
            case .failure(let error) where !afterWakeUp: self.end(.failure(error))
            // An error now would reveal the time of a change that may be hidden from the caller.
            case .failure where self.hasTimedOut: self.answerWithoutChanges()
            case .failure:
                self.delayTimer = call.eventLoop.scheduleTask(in: Self.hiddenChangeDelay) { self.waitForChange() }
            }
        }
    }

    private func handleSearchResult(
        _ searchResult: Result<VisibleChanges?, APIError>, through end: UInt64, _ afterWakeUp: Bool
    ) {
        do throws(APIError) {
            guard let changes = try searchResult.get() else { throw .internalFailure }
            guard changes.count == 0, !changes.mustReadAgain else { return try answer(changes) }
            position = changes.position
            if position < end {
                searchLimit = Self.searchLimits.later
                return .now() < deadline + Self.gracePeriod
                    ? onEventLoop { $0.searchForChanges(afterWakeUp: afterWakeUp) } : answerWithoutChanges()
            }
            if hasTimedOut, position >= acknowledgedIndex { return answerWithoutChanges() }
            guard afterWakeUp else { return waitForChange() }
            hadHiddenChange = true
            delayTimer = call.eventLoop.scheduleTask(in: Self.hiddenChangeDelay) { self.waitForChange() }
        } catch {
            deferFailure(error)
        }
    }

    private func waitForChange() {
        delayTimer = nil
        guard let activeWait else { return }
        if let notification = feed.wait(
            activeWait.subscription, after: position, { notification in self.wakeUp(notification) })
        {
            return wakeUp(notification)
        }
        if hasTimedOut { handleTimeout() }
    }

    /// Callable from any thread.
    private func wakeUp(_ notification: ChangeFeed.ChangeNotice) {
        watchers.countWakeUp()
        whenVisible(through: notification.index) {
            $0.position = max($0.position, notification.unchangedUpToIndex)
            $0.searchForChanges(afterWakeUp: true)
        }
    }

    /// Runs `body` once the entries up to `index` are visible. They are committed immediately, as they are for a read.
    private func whenVisible(through index: UInt64, _ body: @escaping @Sendable (Watcher) -> Void) {
        applier.whenVisibleOrStalled(through: index) { isVisible in
            self.onEventLoop { isVisible ? body($0) : $0.deferFailure(APIError(StateFailure.storageFull)) }
        }
    }

    /// Sends a heartbeat in place of an empty response, if the client's next call would only wait again.
    private func renewWait() -> Bool {
        let nextDeadline = .now() + renewal.wait
        guard nextDeadline <= renewal.end, !hasTimedOut, deferredError == nil, call.acceptsHeartbeats,
            applier.busySeconds < Self.applyBusySecondsMax
        else { return false }
        let call = call.withCurrentTime()
        guard let permissions = try? call.watchPermissions(), !watchSet.hasOutdatedRights(permissions, call),
            case .now? = try? activeWait?.poll.revalidateSession(call),
            (try? call.store.runQuery(LogHistory.currentID)) == history, call.sendHeartbeat()
        else { return false }
        deadline = nextDeadline
        watchers.add(self, expiring: deadline)
        return true
    }

    /// Handles the deadline. If a search is in progress, that search ends the call instead.
    private func handleTimeout() {
        hasTimedOut = true
        guard stopWaiting() || deferredError != nil || delayTimer != nil && position >= acknowledgedIndex else {
            return
        }
        answerWithoutChanges()
    }

    /// Moves the position past the entries that did not wake the call, so that the next call need not search them.
    ///
    /// - Returns: Whether the call was waiting for a change.
    @discardableResult
    private func stopWaiting() -> Bool {
        let visibleIndex = applier.visibleIndex
        guard let activeWait, feed.stopWaiting(activeWait.subscription) else { return false }
        position = max(position, visibleIndex)
        return true
    }

    // MARK: Completion

    private func answer(_ changes: VisibleChanges) throws(APIError) {
        switch try activeWait?.poll.revalidateSession(call.withCurrentTime()) {
        case nil, .now?: end(.success(changes))
        case let revalidation?:
            revalidation.whenComplete { result in
                if case .failure(let error) = result {
                    self.deferFailure(APIError(error))
                } else {
                    self.end(.success(changes))
                }
            }
        }
    }

    /// Fails the call with `error`, but not before the deadline unless it is a server error.
    private func deferFailure(_ error: APIError) {
        deferredError = error
        // Server errors reveal nothing about changes, and another node may succeed, so they are returned immediately.
        if hasTimedOut || error.code.jsonForm.status >= 500 { answerWithoutChanges() }
    }

    private func answerWithoutChanges() {
        end(deferredError.map { .failure($0) } ?? .success(VisibleChanges(position: position)))
    }

    private func end(_ result: Result<VisibleChanges, any Error>) {
        guard let (promise, poll, subscription) = activeWait.take() else { return }
        isFinished.store(true, ordering: .relaxed)
        timer.take()?.cancel()
        delayTimer.take()?.cancel()
        feed.unsubscribe(subscription)
        poll.end()
        watchers.remove(self)
        promise.completeWith(result)
    }
}

internal import API
internal import NIOCore
internal import State
internal import Synchronization

/// One call that waits. It looks at the state when the ``ChangeFeed`` names something that it watches, and answers if its caller may hear of it.
///
/// Neither the time of an answer nor its text tells of a change that the caller may not hear of.
///
/// Sendable: but for `isOver`, it is only ever used on the event loop of its call.
final class Watcher: @unchecked Sendable {
    /// Most work on the event loop for one search, in about microseconds.
    private static let effortMax = 1_000
    /// After a change that the caller may not hear of: a stream of such changes would else cost a search and a commit each.
    private static let pause = TimeAmount.milliseconds(50)
    /// ``Watchers`` ends such waits, up to a second early. Idle watchers then leave and come back in groups, which share the wake-ups of
    /// threads and the read barrier. They also need no timer, whose cancellation walks over all timers of the event loop.
    private static let longWait = TimeAmount.seconds(10)

    /// How many changes the first search of a call decides about, and how many the later ones. Each search may walk over all that is watched.
    private static let limits = (first: 1_000, later: 16_000)
    /// A call that is still searching so long after its time is up answers with its progress, before the client gives up and starts over.
    private static let overtime = TimeAmount.seconds(2)

    private let call: Call
    private let watched: Watched
    /// What was acknowledged before the call is in its answer, however short the wait.
    private let acknowledged: UInt64
    private let isOver = Atomic(false)
    /// The caller has heard of all changes up to this log index.
    private var position: UInt64
    private var open: (promise: EventLoopPromise<Heard>, poll: LongPoll, subscription: ChangeFeed.Subscription)?
    private var timer: Scheduled<Void>?
    private var endOfPause: Scheduled<Void>?
    private var isDue = false
    /// Whether a change that the caller may not hear of has woken it. Its searches then wait for the caller's turn, and leave the event loop alone.
    private var hadHiddenChange = false
    private var deadline = NIODeadline.distantFuture
    private var limit = Watcher.limits.first
    /// The caller has lost its credentials. It is told when the time is up, since an error now would tell of the change that woke the call.
    private var refusal: APIError?

    private var feed: ChangeFeed { call.store.changeFeed }
    private var applier: Applier { call.services.state.applier }
    private var watchers: Watchers { call.services.state.component(Watchers.self) }

    /// - Parameter call: Behind the read barrier.
    init(_ call: Call, _ watched: Watched, after position: UInt64, acknowledged: UInt64) {
        (self.call, self.watched, self.position, self.acknowledged) = (call, watched, position, acknowledged)
    }

    /// - Throws: ThrottlingException if the node has no room for another watcher.
    func run(for wait: TimeAmount) throws(APIError) -> Reply<Heard> {
        let poll = try LongPoll(call, byteCount: watched.byteCount, interrupt: { self.interrupt() }, displace: { self.displace() })
        let subscription = feed.subscribe(to: watched.filter, appliedIndex: applier.appliedIndex)
        let promise = call.eventLoop.makePromise(of: Heard.self)
        open = (promise, poll, subscription)
        deadline = .now() + wait
        let isLong = wait >= Self.longWait
        watchers.add(self, expiring: isLong ? deadline : .distantFuture)
        if !isLong { timer = call.eventLoop.scheduleTask(deadline: deadline) { self.timeIsUp() } }
        let visible = max(position, applier.visibleIndex)
        if visible < acknowledged, feed.changed(watched.filter, after: visible)?.isEmpty != true {
            // A search would miss a change that is acknowledged already.
            whenVisible(through: acknowledged) { $0.look() }
        } else {
            look()
        }
        return .later(promise.futureResult)
    }

    /// From any thread.
    func expire() { onEventLoop { $0.timeIsUp() } }

    /// Answers now, with what the caller has heard of. From any thread.
    func interrupt() { onEventLoop { $0.answerWithoutChanges() } }

    private func displace() { onEventLoop { $0.end(.failure(APIError.tooManyWatchers)) } }

    private func onEventLoop(_ step: @escaping @Sendable (Watcher) -> Void) {
        guard !isOver.load(ordering: .relaxed) else { return }
        call.eventLoop.execute { if self.open != nil { step(self) } }
    }

    // MARK: Steps

    private func look(afterWakeUp: Bool = false) {
        let (call, watched, position, end, limit) = (call.resumed(), watched, position, applier.visibleIndex, limit)
        @Sendable func search(effortMax: Int) -> Result<Heard?, APIError> {
            Result { () throws(APIError) in try Heard.search(watched, after: position, through: end, limit: limit, effortMax: effortMax, call) }
        }
        let found = hadHiddenChange ? .success(nil) : search(effortMax: Self.effortMax)
        guard case .success(nil) = found else { return take(found, through: end, afterWakeUp) }
        let searched = Reply.result { [watchers] () throws(APIError) in
            try call.offload(holding: watched.byteCount) {
                watchers.search { self.isOver.load(ordering: .relaxed) ? .success(nil) : search(effortMax: .max) }
            }
        }
        _ = searched.map { result in
            guard self.open != nil else { return }
            switch result {
            case .success(let found): self.take(found, through: end, afterWakeUp)
            case .failure(let error) where !afterWakeUp: self.end(.failure(error))
            // An error now would tell the time of a change that may be hidden from the caller.
            case .failure where self.isDue: self.answerWithoutChanges()
            case .failure: self.endOfPause = call.eventLoop.scheduleTask(in: Self.pause) { self.wait() }
            }
        }
    }

    private func take(_ found: Result<Heard?, APIError>, through end: UInt64, _ afterWakeUp: Bool) {
        do throws(APIError) {
            guard let heard = try found.get() else { throw .internalFailure }
            guard heard.count == 0, !heard.mustReadAgain else { return try answer(heard) }
            position = heard.position
            if position < end {
                limit = Self.limits.later
                return .now() < deadline + Self.overtime ? onEventLoop { $0.look(afterWakeUp: afterWakeUp) } : answerWithoutChanges()
            }
            if isDue, position >= acknowledged { return answerWithoutChanges() }
            guard afterWakeUp else { return wait() }
            hadHiddenChange = true
            endOfPause = call.eventLoop.scheduleTask(in: Self.pause) { self.wait() }
        } catch {
            refuse(error)
        }
    }

    private func wait() {
        endOfPause = nil
        guard let open else { return }
        if let news = feed.wait(open.subscription, after: position, { news in self.wakeUp(news) }) { return wakeUp(news) }
        if isDue { timeIsUp() }
    }

    /// From any thread.
    private func wakeUp(_ news: ChangeFeed.News) {
        watchers.countWakeUp()
        whenVisible(through: news.index) {
            $0.position = max($0.position, news.quietThrough)
            $0.look(afterWakeUp: true)
        }
    }

    /// The entries are committed at once, as they are for a reader.
    private func whenVisible(through index: UInt64, _ step: @escaping @Sendable (Watcher) -> Void) {
        applier.whenVisibleOrStalled(through: index) { isVisible in
            self.onEventLoop { isVisible ? step($0) : $0.refuse(APIError(StateFailure.storageFull)) }
        }
    }

    /// A search that is under way ends the call by itself.
    private func timeIsUp() {
        isDue = true
        guard let open else { return }
        let visible = applier.visibleIndex
        if feed.stopWaiting(open.subscription) {
            position = max(position, visible)
        } else if refusal == nil, endOfPause == nil || position < acknowledged {
            return
        }
        answerWithoutChanges()
    }

    // MARK: The end

    private func answer(_ heard: Heard) throws(APIError) {
        switch try open?.poll.confirm(call.resumed()) {
        case nil, .now?: end(.success(heard))
        case .later(let confirmed)?:
            confirmed.whenComplete { result in
                if case .failure(let error) = result { self.refuse(APIError(error)) } else { self.end(.success(heard)) }
            }
        }
    }

    private func refuse(_ error: APIError) {
        refusal = error
        // The node's own faults tell nothing, and another node may do better.
        if isDue || error.code.wire.status >= 500 { answerWithoutChanges() }
    }

    private func answerWithoutChanges() { end(refusal.map { .failure($0) } ?? .success(Heard(position: position))) }

    private func end(_ result: Result<Heard, any Error>) {
        guard let (promise, poll, subscription) = open.take() else { return }
        isOver.store(true, ordering: .relaxed)
        timer.take()?.cancel()
        endOfPause.take()?.cancel()
        feed.end(subscription)
        poll.end()
        watchers.remove(self)
        promise.completeWith(result)
    }
}

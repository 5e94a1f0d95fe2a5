internal import NIOCore
internal import TLS
internal import Telemetry

/// The way of time. One timer per connection, set anew only when a deadline comes nearer; a deadline that moved away costs nothing until
/// the timer fires and sees it.
extension HTTPConnectionHandler {
    /// What the connection waits for from its peer. A new wait, also one of the same kind for the next request, begins its time anew.
    enum Wait: Equatable {
        case nothing
        case firstRequest
        case nextRequest(UInt64)
        case head(UInt64)
        case body(UInt64)
        case close
    }

    /// Tells a slow reader from one that has stopped.
    struct WriteProgress {
        static let checkInterval = TimeAmount.seconds(2)

        /// When the peer was last seen to take bytes.
        var advancedAt: NIODeadline
        var checkedAt: NIODeadline
        /// What the channel held at `checkedAt`.
        var unsentByteCount: Int
    }

    private var unsentByteCount: Int { (try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0 }

    func restartWriteTimeout() {
        guard let context else { return }
        let now = timers.now(on: context.eventLoop)
        writeProgress = WriteProgress(advancedAt: now, checkedAt: now, unsentByteCount: unsentByteCount)
    }

    private var currentWait: Wait {
        switch phase {
        case .lastAnswers, .flushing, .closed: return .nothing
        case .lingering: return .close
        case .open: break
        }
        // The timeout bounds the wait for the pacer too.
        if pacing == .waiting { return .body(requestCount) }
        // While we do not read, the peer is not late. Peers that do not take answers have their own deadline.
        guard !isHandshaking, hasRoom else { return .nothing }
        if input.isEmpty, upload == nil {
            guard slots.isEmpty, outstandingFlushCount == 0 else { return .nothing }
            return requestCount == 0 ? .firstRequest : .nextRequest(requestCount)
        }
        guard parser.isInBody else { return .head(requestCount) }
        return parser.awaitsContinue && !isContinueSent ? .nothing : .body(requestCount)
    }

    private var timeout: TimeAmount? {
        switch wait {
        case .nothing: nil
        case .firstRequest, .head: configuration.headTimeout
        case .nextRequest: configuration.idleTimeout
        case .body: configuration.bodyTimeout
        case .close: configuration.lingerTimeout
        }
    }

    /// Looks at what is waited for, after every event.
    func updateDeadline() {
        guard let context, phase < .closed else { return }
        let wait = currentWait
        if wait != self.wait {
            self.wait = wait
            waitingSince = timers.now(on: context.eventLoop)
        }
        guard let deadline = nearestDeadline, deadline < timer?.deadline ?? .distantFuture else { return }
        timer?.cancel()
        timer = timers.schedule(at: deadline, on: context.eventLoop) { self.timerFired() }
    }

    private var nearestDeadline: NIODeadline? {
        let waitDeadline = timeout.map { waitingSince + $0 }
        let flushDeadline = writeProgress.map { min($0.checkedAt + WriteProgress.checkInterval, $0.advancedAt + configuration.writeTimeout) }
        guard let waitDeadline, let flushDeadline else { return waitDeadline ?? flushDeadline }
        return min(waitDeadline, flushDeadline)
    }

    private func timerFired() {
        timer = nil
        guard let context, phase < .closed else { return }
        let now = timers.now(on: context.eventLoop)
        if let last = writeProgress {
            let unsentByteCount = unsentByteCount
            let advancedAt = unsentByteCount < last.unsentByteCount ? now : last.advancedAt
            guard now < advancedAt + configuration.writeTimeout else { return drop(for: .writeTimeout) }
            writeProgress = WriteProgress(advancedAt: advancedAt, checkedAt: now, unsentByteCount: unsentByteCount)
        }
        if let timeout, now >= waitingSince + timeout { expire() }
        updateDeadline()
    }

    private func expire() {
        switch wait {
        case .nothing: break
        case .firstRequest, .nextRequest: finish()
        // The server has delayed the request, so it answers that it is busy.
        case .body where hasWaitedForPacer:
            refuseAsOverloaded()
            settle()
        case .head, .body:
            // Earlier requests of the connection are still owed their answers; this one gets none.
            if slots.isEmpty, outstandingFlushCount == 0 { return close() }
            phase = .lastAnswers
            input.removeAll()
            upload = nil
            settle()
        case .close: close()
        }
    }
}

internal import Logging
internal import Synchronization

/// Tracks when this node, as the leader, last made progress with each region. Thread-safe.
package final class RegionContactTracker: Sendable {
    package struct Contact {
        package var lastSuccessAt = ContinuousClock.now
        /// The latest failure since `lastSuccessAt`. It stays nil while a request hangs, so a stalled region must be
        /// detected by the age of `lastSuccessAt`.
        package var lastFailure: RegionSessionFailure?
    }

    private let contacts = Mutex<[String: Contact]>([:])

    package init() {}

    package subscript(region: String) -> Contact? {
        get { contacts.withLock { $0[region] } }
        set { contacts.withLock { $0[region] = newValue } }
    }
}

/// Logs once when replication to a region starts failing, and once when it recovers. Thread-safe.
final class RegionProgressReporter: Sendable {
    private struct State {
        var isFailing = false
        var hasSucceeded = false
    }

    private let region: String
    private let contactTracker: RegionContactTracker
    private let logger: Logger
    private let state = Mutex(State())

    init(_ region: String, contactTracker: RegionContactTracker, logger: Logger) {
        self.region = region
        self.contactTracker = contactTracker
        self.logger = logger
    }

    /// Records that the pending changes were delivered, or that none were pending.
    func recordSuccess() {
        contactTracker[region] = .init()
        let wasFailing = state.withLock { state in
            defer { state = State(isFailing: false, hasSucceeded: true) }
            return state.isFailing
        }
        if wasFailing { logger.notice("replication to a region works again", metadata: ["region": "\(region)"]) }
    }

    func recordFailure(_ fault: RegionSessionFailure) {
        contactTracker[region]?.lastFailure = fault
        let wasFailing = state.withLock { state in
            defer { state.isFailing = true }
            return state.isFailing
        }
        if !wasFailing {
            logger.warning(
                "replication to a region failed; retrying", metadata: ["region": "\(region)", "reason": "it \(fault)"])
        }
    }

    /// Whether anything succeeded since the last call.
    func takeSuccess() -> Bool {
        state.withLock { state in
            defer { state.hasSucceeded = false }
            return state.hasSucceeded
        }
    }
}

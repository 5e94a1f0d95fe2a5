internal import Synchronization

/// Rate-limits the key fetches that unauthenticated callers can trigger on one node. Thread-safe.
///
/// A caller waits for the next fetch that *starts* after it arrived, since a fetch in progress may predate the caller's
/// key. Callers are delayed rather than rejected, so that forged tokens cannot use up the fetch that a new key needs.
final class FetchRateLimiter: Sendable {
    typealias Fetch = Task<Result<Void, ProviderFailure>, Never>

    private struct IssuerQueue {
        /// The fetch that has not started yet.
        var pendingFetch: Fetch?
        var waitingCount = 0
        /// The most recently started fetch, and its start time.
        var lastStarted: (fetch: Fetch, began: ContinuousClock.Instant)?
    }

    private let issuerInterval: Duration
    private let globalInterval: Duration
    private let waitingCountMax: Int
    /// Keyed by the names of allowed issuers, so unauthenticated callers cannot add entries.
    private let queues = Mutex<[String: IssuerQueue]>([:])
    private let nextStartAt = Mutex(ContinuousClock.now)

    /// - Parameter issuerInterval: Minimum time between the starts of two fetches for one issuer.
    /// - Parameter globalInterval: Minimum time between the starts of any two fetches.
    /// - Parameter waitingCountMax: Maximum number of callers waiting for one fetch. Each keeps its request in memory.
    init(
        issuerInterval: Duration = .seconds(5), globalInterval: Duration = .milliseconds(100),
        waitingCountMax: Int = 2_048
    ) {
        self.issuerInterval = issuerInterval
        self.globalInterval = globalInterval
        self.waitingCountMax = waitingCountMax
    }

    /// Runs `fetch` when the rate limits allow, or joins an earlier caller's fetch that has not started yet.
    func runOrJoin(for name: String, _ fetch: @escaping @Sendable () async throws(ProviderFailure) -> Void)
        async throws(ProviderFailure)
    {
        let sharedFetch: Fetch? = queues.withLock { byIssuer in
            var queue = byIssuer[name] ?? IssuerQueue()
            guard queue.waitingCount < waitingCountMax else { return nil }
            // The task is detached so that the fetch is not attributed to any caller's audit record.
            queue.pendingFetch =
                queue.pendingFetch
                ?? Task.detached { [last = queue.lastStarted] in await self.run(fetch, for: name, after: last) }
            queue.waitingCount += 1
            byIssuer[name] = queue
            return queue.pendingFetch
        }
        guard let sharedFetch else { throw ProviderFailure(.busy, "too many calls wait for the keys of \(name)") }
        try await sharedFetch.value.get()
    }

    private func run(
        _ fetch: @Sendable () async throws(ProviderFailure) -> Void, for name: String,
        after last: (fetch: Fetch, began: ContinuousClock.Instant)?
    ) async -> Result<Void, ProviderFailure> {
        if let last {
            _ = await last.fetch.value
            try? await Task.sleep(until: last.began + issuerInterval)
        }
        let startAt = nextStartAt.withLock { earliest in
            let startAt = max(earliest, .now)
            earliest = startAt + globalInterval
            return startAt
        }
        try? await Task.sleep(until: startAt)
        queues.withLock { byIssuer in
            byIssuer[name] = IssuerQueue(lastStarted: byIssuer[name]?.pendingFetch.map { ($0, .now) })
        }
        do { return .success(try await fetch()) } catch { return .failure(error) }
    }
}

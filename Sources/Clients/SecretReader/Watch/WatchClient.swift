package import AWSClient
package import HTTPClient
internal import JSON
package import Logging

/// Long-polls WatchSecrets, advancing a cursor.
package struct WatchClient: Sendable {
    /// Only a missing response or heartbeat reveals a frozen node, whose kernel still answers TCP keepalives. This wait
    /// leaves time to fail over and restart a program within 15 seconds. A shorter one would get no heartbeats, and
    /// cost the node a timer for each call: see `Watcher.longWaitThreshold`.
    private static let waitSeconds: Int64 = 10
    /// The longest that a node lets heartbeats extend a call.
    private static let extendedWaitSecondsMax: Int64 = 300
    /// Minimum interval between two long polls that return no changes.
    private static let emptyPollInterval = Swift.Duration.milliseconds(500)

    private let targets: WatchTargets
    private var client: APIClient
    private var cursor: String?
    /// If set, the cluster answers `ReadAgain`, with a new value, when this does not match the caller's rights.
    var rights: String?
    /// Whether the last call got a response. If not, the next call does not long-poll, so that the caller learns at
    /// once that the cluster is back.
    private var isNodeAnswering = false

    package init(_ targets: WatchTargets, after cursor: String?, client: APIClient, logger: Logger?) {
        self.targets = targets
        self.cursor = cursor
        self.client = client
        self.client.retryPolicy = .once
        self.client.logger = logger
    }

    /// Waits for changes. After a failure, the next call continues from the same cursor.
    ///
    /// - Parameter limit: The call returns by then, or after ``waitSeconds`` if that is later.
    /// - Throws: ``ClientFailure`` if no node answers, or the cluster refuses the call.
    package mutating func next(within limit: Swift.Duration? = nil) async throws(ClientFailure) -> ChangePage {
        if isNodeAnswering {
            let waitEnd = ContinuousClock.now + .seconds(Self.waitSeconds)
            let extendedWait = min(limit?.components.seconds ?? .max, Self.extendedWaitSecondsMax)
            do throws(ClientFailure) { return try await poll(waitSeconds: Self.waitSeconds, upTo: extendedWait) } catch
            {
                // A busy node can miss a long poll's short timeout, so ask again before reporting an outage.
                guard error.isRetryable, error.busy == nil, .now > waitEnd, !Task.isCancelled else { throw error }
            }
        }
        return try await poll(waitSeconds: 0)
    }

    private mutating func poll(waitSeconds wait: Int64, upTo extendedWait: Int64 = 0) async throws(ClientFailure)
        -> ChangePage
    {
        let start = ContinuousClock.now
        isNodeAnswering = false
        let answer = try await client.longPoll("WatchSecrets", waitSeconds: wait, extendedWaitSeconds: extendedWait) {
            json in
            let lists: [(StaticString, [String])] = [
                ("SecretIds", targets.secretIDs), ("Prefixes", targets.prefixes),
                ("ParameterNames", targets.parameterNames), ("ParameterPaths", targets.parameterPaths),
            ]
            for (name, list) in lists where !list.isEmpty { json.array(name, list) { $0.string($1) } }
            json.member("Cursor", ifPresent: cursor)
            json.member("Rights", ifPresent: rights)
        }
        // The key may be replaced by one that has the permission.
        if answer.status != 200 { await client.close() }
        guard let page = ChangePage(try answer.successBody()) else {
            throw ClientFailure("the answer of \(client.currentEndpoint(for: "conclave").url) is no list of changes")
        }
        // A node that is stopping or has no leader responds early, so avoid a busy loop. On cancellation the caller's
        // loop ends.
        if page.isEmpty, wait > 0 { try? await Task.sleep(until: start + Self.emptyPollInterval) }
        cursor = page.cursor
        rights = page.rights ?? rights
        isNodeAnswering = true
        return page
    }

    package func close() async { await client.close() }
}

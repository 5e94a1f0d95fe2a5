internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import Logging
internal import SecretReader

/// Delivers each change to a handler at least once, in order.
struct WatchLoop: Sendable {
    /// The shortest interval at which the cursor is saved while nothing changes, which keeps it from expiring.
    private static let idleSaveInterval = Duration.seconds(60)

    let references: [ValueReference]
    let prefixes: [String]
    /// The parameter paths to watch.
    let paths: [String]
    let client: APIClient
    let cursorFile: CursorFile?
    let handler: EventHandler
    let logger: Logger

    /// Runs until the task is cancelled.
    ///
    /// - Throws: If the first call fails, or the cluster refuses a later one.
    func run() async throws {
        let savedCursor = try cursorFile?.read()
        var watch = WatchClient(
            WatchTargets(references, prefixes: prefixes, parameterPaths: paths), after: savedCursor,
            client: client, logger: logger)
        var page: ChangePage
        do throws(ClientFailure) {
            page = try await client.retryPolicy.run { () async throws(ClientFailure) in try await watch.next() }
        } catch {
            throw addingHint(error, hasCursor: savedCursor != nil)
        }
        // On a first start there are no missed changes to report, so only save the cursor.
        if savedCursor != nil { try await handle(page) } else { try cursorFile?.write(page.cursor) }
        await warnOfMissingNames()
        await warnOfUnmatchedPrefixes()
        logger.notice("watching for changes")
        var savedAt = ContinuousClock.now
        while true {
            page = try await nextPageWithRetries(of: &watch)
            if page.changes.isEmpty, !page.mustReadAgain, .now < savedAt + Self.idleSaveInterval { continue }
            try await handle(page)
            savedAt = .now
        }
    }

    private func handle(_ page: ChangePage) async throws {
        for event in (page.mustReadAgain ? [.readAgain] : []) + page.changes.map(WatchEvent.init) {
            try await handler.handle(event, logger: logger)
        }
        try cursorFile?.write(page.cursor)
    }

    private func nextPageWithRetries(of watch: inout WatchClient) async throws -> ChangePage {
        var retry = RetrySchedule(nextRunAt: .now)
        var lastFailure: ClientFailure?
        while true {
            do throws(ClientFailure) {
                let page = try await watch.next()
                if lastFailure != nil { logger.notice("watching for changes") }
                return page
            } catch {
                try Task.checkCancellation()
                // A session or key may have been replaced during the wait, so a non-retryable error is fatal only when
                // it occurs twice in a row.
                guard error.isRetryable || lastFailure?.isRetryable != false else {
                    throw addingHint(error, hasCursor: false)
                }
                if lastFailure == nil {
                    logger.warning("cannot watch for changes; retrying", metadata: ["reason": "\(error)"])
                }
                lastFailure = error
                retry.recordFailure(at: .now, isOutage: error.isOutage, jitter: .random(in: 0...1))
            }
            try await Task.sleep(until: retry.nextRunAt)
        }
    }

    private func addingHint(_ failure: ClientFailure, hasCursor: Bool) -> ClientFailure {
        guard let cursorFile, hasCursor, failure.code == "InvalidParameterException" else { return failure }
        return ClientFailure("\(failure) (if '\(cursorFile.path)' is damaged, remove it to watch from now on)")
    }

    /// Says nothing if a search fails or does not finish.
    private func warnOfUnmatchedPrefixes() async {
        for prefix in prefixes + paths.map({ ValueReference.parameterPrefix + $0 }) where !prefix.isEmpty {
            guard let results = try? await client.search(SecretSearch(prefix: prefix), pagesMax: 1) else { break }
            if results.isComplete, results.secrets.isEmpty, results.parameters.isEmpty {
                logger.warning("no name that you can see has this prefix yet", metadata: ["prefix": "\(prefix)"])
            }
        }
    }

    /// Warns about names that do not exist. The cluster does not report them, so a mistyped name would otherwise be
    /// watched in vain.
    private func warnOfMissingNames() async {
        for source in references.map(\.source) {
            let name = source.id
            if source.kind == .parameter {
                guard
                    let answer = try? await client.call(
                        "GetParameter", of: ParameterEntry.service, { $0.member("Name", name) })
                else { break }
                if answer.code == "ParameterNotFound" {
                    logger.warning("there is no such parameter yet", metadata: ["parameter": "\(name)"])
                }
                continue
            }
            guard let answer = try? await client.call("DescribeSecret", { $0.member("SecretId", name) }) else { break }
            guard answer.code == "ResourceNotFoundException" else { continue }
            var metadata: Logger.Metadata = ["secret": "\(name)"]
            metadata["hint"] = await client.suggestion(for: name).map { "\($0)" }
            logger.warning("there is no such secret yet", metadata: metadata)
        }
    }
}

internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Logging
internal import Telemetry

/// What the agent does again and again: it renews its credentials, and keeps the files of secrets up to date.
struct AgentWork: Sendable {
    /// A machine that was suspended wakes with expired credentials, and its timers may have stood still.
    private static let sleepMax = Swift.Duration.seconds(30)
    private static let refreshSecondsDefault = 60

    private let configuration: AgentConfiguration
    private let served: ServedCredentials
    private let logger: Logger
    private var nodes: Failover
    private var files: FileKeeper
    private var renewal = Schedule(due: .now)
    /// Of the files. Only with `refresh-seconds` is it also a poll of the secrets.
    private var check = Schedule(due: .now)
    /// Of the files that failed.
    private var retry = Schedule(due: .now)
    private var failed: Set<PlacedFile> = []
    /// What each file had when it was last in order. Never written again: the agent may have lost its right to it.
    private var contents: [PlacedFile: SecretBytes] = [:]
    private var reload = Schedule(due: .now)

    /// - Parameter files: What the last run returned.
    init(_ configuration: AgentConfiguration, served: ServedCredentials, files: FileKeeper, logger: Logger) {
        self.configuration = configuration
        self.served = served
        self.logger = logger
        self.nodes = configuration.nodes
        self.files = files
    }

    private var duties: AgentDuties { configuration.duties }

    /// Until the task is cancelled.
    mutating func run() async -> FileKeeper {
        let (kept, application) = (duties.files, duties.reload)
        files.adopt(kept.map(\.file), reload: application)
        check.succeed(at: .now, pause: refreshPause, jitter: 0)
        let inbox = ChangeInbox()
        var watching: Task<Void, Never>?
        while !Task.isCancelled {
            if renewal.due <= .now { await renew() }
            // Without credentials there is nothing to look with: the renewal comes first.
            if !kept.isEmpty, let credentials = served.current {
                if watching == nil {
                    watching = watch(into: inbox)
                    // The first event asks for all secrets, so no change falls between the first read and the watch.
                    await inbox.wait(until: min(renewal.due, .now + Self.sleepMax))
                }
                await refresh(dueFiles(after: inbox.take()), as: credentials)
            }
            if files.needsReload, reload.due <= .now { await tell(application) }
            var next = min(renewal.due, .now + Self.sleepMax)
            if !kept.isEmpty, served.current != nil { next = min(next, failed.isEmpty ? check.due : min(check.due, retry.due)) }
            if files.needsReload { next = min(next, reload.due) }
            await inbox.wait(until: next)
        }
        watching?.cancel()
        await watching?.value
        return files
    }

    private var refreshPause: Swift.Duration { .seconds(duties.refreshSeconds ?? Self.refreshSecondsDefault) }

    private func watch(into inbox: ChangeInbox) -> Task<Void, Never> {
        let references = duties.files.flatMap(\.references)
        guard !references.isEmpty else { return Task { inbox.add(.readAgain) } }
        // An agent that polls by itself needs no polls of the watcher.
        let pollInterval = duties.refreshSeconds == nil ? refreshPause : .seconds(86_400)
        let watcher = SecretWatcher(
            WatchTargets(references), settings: configuration.settings, nodes: nodes, pollInterval: pollInterval, logger: logger,
            credentials: { [served] in served.current })
        return Task { await inbox.fill(from: watcher) }
    }

    private mutating func renew() async {
        let (settings, logger) = (configuration.settings, self.logger)
        do throws(ClientFailure) {
            let credentials = try await nodes.fetchCredentials(settings, logger: logger)
            let isNews = credentials.expiry != nil || credentials.accessKeyID != served.current?.accessKeyID
            served.replace(with: credentials)
            renewal.succeed(
                at: .now, pause: Schedule.renewalPause(lifetime: credentials.expiry.map { $0 - WallClock.seconds }), jitter: .random(in: 0...1))
            if isNews { logger.notice("have new credentials", metadata: credentials.facts) }
        } catch {
            renewal.fail(at: .now, jitter: .random(in: 0...1))
            if error.refusesAgent { served.withdraw(because: error) }
            say("cannot get new credentials; retrying", error, ["old_ones_are_good": "\(served.current != nil)"])
        }
    }

    /// The files whose secrets have changed, that somebody has damaged, or that are to be tried again.
    private mutating func dueFiles(after news: ChangeInbox.News) -> [KeptFile] {
        let (isCheck, isRetry) = (check.due <= .now, retry.due <= .now)
        if isCheck { check.succeed(at: .now, pause: refreshPause, jitter: .random(in: 0...1)) }
        if isCheck, duties.refreshSeconds != nil { return duties.files }
        let due = duties.files.filter { kept in
            if news.concerns(kept) { return true }
            if failed.contains(kept.file) { return isRetry || isCheck }
            return isCheck && contents[kept.file].map { files.isIntact(kept.file, content: $0) } != true
        }
        // The other members of a secret move to a new version together with these.
        let (dueFiles, ids) = (Set(due.map(\.file)), Set(due.flatMap(\.secretIDs)))
        return duties.files.filter { dueFiles.contains($0.file) || !ids.isDisjoint(with: $0.secretIDs) }
    }

    /// Reads all secrets before it writes the first file, so that values that change together get one reload.
    private mutating func refresh(_ due: [KeptFile], as credentials: AccessCredentials) async {
        guard !due.isEmpty else { return }
        var client = FailoverClient(nodes: nodes, settings: configuration.settings, credentials: credentials, logger: logger)
        let dueFiles = Set(due.map(\.file))
        failed.subtract(dueFiles)
        do throws(ClientFailure) {
            write(due, from: try await client.read(due.flatMap(\.references)))
        } catch {
            failed.formUnion(dueFiles)
            say("cannot refresh the files of secrets; retrying", error)
        }
        await client.close()
        nodes = client.nodes
        if failed.isEmpty {
            retry = Schedule(due: .now)
        } else if retry.due <= .now {
            retry.fail(at: .now, jitter: .random(in: 0...1))
        }
    }

    private mutating func write(_ due: [KeptFile], from readings: Readings) {
        let (application, logger) = (duties.reload, self.logger)
        var conflicts = configuration.conflicts
        let incomplete = Self.incompleteVersions(for: due, in: readings)
        for kept in due where !Task.isCancelled {
            do throws(ClientFailure) {
                let content = try kept.content(from: readings)
                guard incomplete.isDisjoint(with: kept.splitVersions(in: readings)) else {
                    throw ClientFailure("another file with a member of the same secret cannot be filled, and the members must stay of one version")
                }
                let location = try kept.file.locate()
                // A directory may have come, or a link may have changed, since the files were compared.
                if !conflicts.covers(kept.file, at: location) { conflicts = configuration.conflicts }
                try conflicts.check(kept.file)
                let isWritten = try files.keep(content, in: kept.file, at: location, reload: application, logger: logger)
                contents[kept.file] = content
                guard isWritten else { continue }
                kept.logWrite(from: readings, to: logger)
                // The new value may be what a failing reload has waited for.
                reload = Schedule(due: .now)
            } catch {
                failed.insert(kept.file)
                say("cannot refresh the file of a secret; retrying", error, kept.facts)
            }
        }
    }

    /// The versions of which a member cannot reach its file: that file fails, or waits for one that fails.
    private static func incompleteVersions(for due: [KeptFile], in readings: Readings) -> Set<[String]> {
        var incomplete = Set(due.filter { (try? $0.content(from: readings)) == nil }.flatMap { $0.splitVersions(in: readings) })
        let groups = due.map { $0.splitVersions(in: readings) }
        while let group = groups.first(where: { !$0.isDisjoint(with: incomplete) && !$0.isSubset(of: incomplete) }) { incomplete.formUnion(group) }
        return incomplete
    }

    private mutating func tell(_ application: Reload) async {
        let logger = self.logger
        do throws(ClientFailure) {
            try await files.run(application, logger: logger)
            reload = Schedule(due: .now)
        } catch {
            reload.fail(at: .now, jitter: .random(in: 0...1))
            say("the application was not told of new values; retrying", error)
        }
    }

    /// Nothing of work that the end of the agent broke off.
    private func say(_ sentence: Logger.Message, _ failure: ClientFailure, _ more: Logger.Metadata = [:]) {
        if !Task.isCancelled { logger.warning(sentence, metadata: more.merging(["reason": "\(failure)"]) { $1 }) }
    }
}

extension AccessCredentials {
    /// For the log.
    fileprivate var facts: Logger.Metadata {
        var facts: Logger.Metadata = ["access_key_id": "\(accessKeyID)"]
        if let expiry { facts["until"] = "\(UTCTime(millisecondsSince1970: expiry * 1_000).text)" }
        return facts
    }
}

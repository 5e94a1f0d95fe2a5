internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Logging
internal import Telemetry

/// The agent's main loop: renews its credentials and keeps the secret files up to date.
struct AgentLoop: Sendable {
    /// Caps each sleep, because a suspended machine can wake with expired credentials while its timers have not
    /// advanced.
    private static let sleepMax = Swift.Duration.seconds(30)
    private static let refreshSecondsDefault = 60

    private let configuration: AgentConfiguration
    private let served: ServedCredentials
    private let logger: Logger
    private var nodes: Failover
    private var files: FileUpdater
    private var renewalSchedule = RetrySchedule(due: .now)
    /// When the files are next checked. The check also polls the secrets only if `refresh-seconds` is set.
    private var checkSchedule = RetrySchedule(due: .now)
    /// When the failed files are next retried.
    private var retrySchedule = RetrySchedule(due: .now)
    private var failedFiles: Set<OutputFile> = []
    /// The last known good content of each file. It is only compared and never rewritten, since the agent may have lost
    /// access to the secret.
    private var contents: [OutputFile: SecretBytes] = [:]
    private var reloadSchedule = RetrySchedule(due: .now)

    /// - Parameter files: The updater that the previous run returned.
    init(_ configuration: AgentConfiguration, served: ServedCredentials, files: FileUpdater, logger: Logger) {
        self.configuration = configuration
        self.served = served
        self.logger = logger
        self.nodes = configuration.nodes
        self.files = files
    }

    private var agentSettings: AgentSettings { configuration.agentSettings }

    /// Runs until the task is cancelled.
    mutating func run() async -> FileUpdater {
        let managedFiles = agentSettings.files
        let application = agentSettings.reload
        files.adopt(managedFiles.map(\.file), reload: application)
        checkSchedule.recordSuccess(at: .now, pause: refreshInterval, jitter: 0)
        let inbox = ChangeInbox()
        var watchTask: Task<Void, Never>?
        while !Task.isCancelled {
            if renewalSchedule.due <= .now { await renew() }
            // Secrets cannot be read without credentials, so the renewal must succeed first.
            if !managedFiles.isEmpty, let credentials = served.current {
                if watchTask == nil {
                    watchTask = watch(into: inbox)
                    // The first event requests a read of all secrets, so no change is missed between the first read and
                    // the start of the watch.
                    await inbox.wait(until: min(renewalSchedule.due, .now + Self.sleepMax))
                }
                await refresh(dueFiles(after: inbox.take()), as: credentials)
            }
            if files.needsReload, reloadSchedule.due <= .now { await reloadApplication(application) }
            var next = min(renewalSchedule.due, .now + Self.sleepMax)
            if !managedFiles.isEmpty, served.current != nil {
                next = min(next, failedFiles.isEmpty ? checkSchedule.due : min(checkSchedule.due, retrySchedule.due))
            }
            if files.needsReload { next = min(next, reloadSchedule.due) }
            await inbox.wait(until: next)
        }
        watchTask?.cancel()
        await watchTask?.value
        return files
    }

    private var refreshInterval: Swift.Duration { .seconds(agentSettings.refreshSeconds ?? Self.refreshSecondsDefault) }

    private func watch(into inbox: ChangeInbox) -> Task<Void, Never> {
        let references = agentSettings.files.flatMap(\.references)
        guard !references.isEmpty else { return Task { inbox.add(.readAgain) } }
        // If the agent polls by itself, the watcher does not need to.
        let pollInterval = agentSettings.refreshSeconds == nil ? refreshInterval : .seconds(86_400)
        let watcher = SecretWatcher(
            WatchTargets(references), settings: configuration.settings, nodes: nodes, pollInterval: pollInterval,
            logger: logger,
            credentials: { [served] in served.current })
        return Task { await inbox.fill(from: watcher) }
    }

    private mutating func renew() async {
        let settings = configuration.settings
        let logger = self.logger
        do throws(ClientFailure) {
            let credentials = try await nodes.fetchCredentials(settings, logger: logger)
            let isNew = credentials.expiry != nil || credentials.accessKeyID != served.current?.accessKeyID
            served.replace(with: credentials)
            renewalSchedule.recordSuccess(
                at: .now,
                pause: RetrySchedule.renewalPause(lifetime: credentials.expiry.map { $0 - WallClock.seconds }),
                jitter: .random(in: 0...1))
            if isNew { logger.notice("have new credentials", metadata: credentials.logMetadata) }
        } catch {
            renewalSchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            if error.isCallerRejected { served.withdraw(because: error) }
            logFailure("cannot get new credentials; retrying", error, ["old_ones_are_good": "\(served.current != nil)"])
        }
    }

    /// Returns the files whose secrets have changed, that were modified externally, or that are due for a retry.
    private mutating func dueFiles(after changes: ChangeInbox.PendingChanges) -> [ManagedFile] {
        let isCheck = checkSchedule.due <= .now
        let isRetry = retrySchedule.due <= .now
        if isCheck { checkSchedule.recordSuccess(at: .now, pause: refreshInterval, jitter: .random(in: 0...1)) }
        if isCheck, agentSettings.refreshSeconds != nil { return agentSettings.files }
        let due = agentSettings.files.filter { managed in
            if changes.affects(managed) { return true }
            if failedFiles.contains(managed.file) { return isRetry || isCheck }
            return isCheck && contents[managed.file].map { files.isIntact(managed.file, content: $0) } != true
        }
        // Include the other files that use the same secrets, so that all members of a secret move to a new version
        // together.
        let dueFiles = Set(due.map(\.file))
        let ids = Set(due.flatMap(\.secretIDs))
        return agentSettings.files.filter { dueFiles.contains($0.file) || !ids.isDisjoint(with: $0.secretIDs) }
    }

    /// Reads all secrets before writing the first file, so that values that change together cause one reload.
    private mutating func refresh(_ due: [ManagedFile], as credentials: AccessCredentials) async {
        guard !due.isEmpty else { return }
        var client = FailoverClient(
            nodes: nodes, settings: configuration.settings, credentials: credentials, logger: logger)
        let dueFiles = Set(due.map(\.file))
        failedFiles.subtract(dueFiles)
        do throws(ClientFailure) {
            write(due, from: try await client.read(due.flatMap(\.references)))
        } catch {
            failedFiles.formUnion(dueFiles)
            logFailure("cannot refresh the files of secrets; retrying", error)
        }
        await client.close()
        nodes = client.nodes
        if failedFiles.isEmpty {
            retrySchedule = RetrySchedule(due: .now)
        } else if retrySchedule.due <= .now {
            retrySchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
        }
    }

    private mutating func write(_ due: [ManagedFile], from readings: FetchedVersions) {
        let application = agentSettings.reload
        let logger = self.logger
        var conflicts = configuration.conflicts
        let incomplete = Self.incompleteVersions(for: due, in: readings)
        for managed in due where !Task.isCancelled {
            do throws(ClientFailure) {
                let content = try managed.content(from: readings)
                guard incomplete.isDisjoint(with: managed.memberVersions(in: readings)) else {
                    throw ClientFailure(
                        "another file with a member of the same secret cannot be filled, and the members must stay of one version"
                    )
                }
                let location = try managed.file.locate()
                // A directory may have appeared, or a link may have changed, since the conflicts were computed.
                if !conflicts.covers(managed.file, at: location) { conflicts = configuration.conflicts }
                try conflicts.check(managed.file)
                let isWritten = try files.update(
                    content, in: managed.file, at: location, reload: application, logger: logger)
                contents[managed.file] = content
                guard isWritten else { continue }
                managed.logWrite(from: readings, to: logger)
                // Retry a failing reload immediately, since the new value may fix it.
                reloadSchedule = RetrySchedule(due: .now)
            } catch {
                failedFiles.insert(managed.file)
                logFailure("cannot refresh the file of a secret; retrying", error, managed.logMetadata)
            }
        }
    }

    /// Returns the secret versions that cannot be written completely: a file with one of their members fails, or is
    /// held back by a file that fails.
    private static func incompleteVersions(for due: [ManagedFile], in readings: FetchedVersions) -> Set<[String]> {
        var incomplete = Set(
            due.filter { (try? $0.content(from: readings)) == nil }.flatMap { $0.memberVersions(in: readings) })
        let groups = due.map { $0.memberVersions(in: readings) }
        while let group = groups.first(where: { !$0.isDisjoint(with: incomplete) && !$0.isSubset(of: incomplete) }) {
            incomplete.formUnion(group)
        }
        return incomplete
    }

    private mutating func reloadApplication(_ application: ReloadAction) async {
        let logger = self.logger
        do throws(ClientFailure) {
            try await files.runPendingReload(application, logger: logger)
            reloadSchedule = RetrySchedule(due: .now)
        } catch {
            reloadSchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            logFailure("the application was not told of new values; retrying", error)
        }
    }

    /// Logs a failure as a warning, unless the task was cancelled and the failure is only a result of that.
    private func logFailure(_ message: Logger.Message, _ failure: ClientFailure, _ more: Logger.Metadata = [:]) {
        if !Task.isCancelled { logger.warning(message, metadata: more.merging(["reason": "\(failure)"]) { $1 }) }
    }
}

extension AccessCredentials {
    /// Log metadata that identifies the credentials.
    fileprivate var logMetadata: Logger.Metadata {
        var facts: Logger.Metadata = ["access_key_id": "\(accessKeyID)"]
        if let expiry { facts["until"] = "\(UTCTime(millisecondsSince1970: expiry * 1_000).text)" }
        return facts
    }
}

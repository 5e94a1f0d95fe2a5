internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import HTTPClient
internal import Logging
internal import Processes
internal import SecretReader
internal import Telemetry

/// The agent's main loop: renews its credentials and keeps the secret files up to date.
struct AgentLoop: Sendable {
    /// Caps each sleep, because a suspended machine can wake with expired credentials while its timers have not
    /// advanced.
    private static let sleepMax = Swift.Duration.seconds(30)
    private static let refreshSecondsDefault = 60

    private let configuration: AgentConfiguration
    private let servedCredentials: ServedCredentials
    private let holds: FileHolds
    private let systemd: SystemdNotifier
    private let logger: Logger
    private var client: APIClient
    private var fileUpdater: FileUpdater
    private var renewalSchedule = RetrySchedule(nextRunAt: .now)
    /// Spaces out the warnings about renewals, which are retried every few seconds during an outage.
    private var outageWarningSchedule = RetrySchedule(nextRunAt: .now)
    /// When the files are next checked. The check also polls the secrets only if `refresh-seconds` is set.
    private var checkSchedule = RetrySchedule(nextRunAt: .now)
    /// When the failed files are next retried.
    private var retrySchedule = RetrySchedule(nextRunAt: .now)
    private var failedFiles: Set<OutputFile> = []
    /// The last known good content of each file. It is only compared and never rewritten, since the agent may have lost
    /// access to the secret.
    private var contents: [OutputFile: SecretBytes] = [:]
    private var reloadSchedule = RetrySchedule(nextRunAt: .now)
    private var hasReloadFailed = false
    private var isWatchSlow = false

    /// - Parameter fileUpdater: The updater that the previous run returned.
    init(
        _ configuration: AgentConfiguration, servedCredentials: ServedCredentials, fileUpdater: FileUpdater,
        holds: FileHolds, systemd: SystemdNotifier, logger: Logger
    ) {
        self.configuration = configuration
        self.servedCredentials = servedCredentials
        self.holds = holds
        self.systemd = systemd
        self.logger = logger
        func signing(_ client: APIClient) -> APIClient {
            client.signing {
                servedCredentials.current
            } onSessionReplaced: { credentials in
                servedCredentials.replace(with: credentials)
                logger.notice("have new credentials", metadata: credentials.logMetadata)
            }
        }
        client = signing(configuration.client)
        holds.holder.use(signing(Holder.client(configuration.settings)))
        self.fileUpdater = fileUpdater
        client.logger = logger
    }

    private var agentSettings: AgentSettings { configuration.agentSettings }

    /// Runs until the task is cancelled.
    mutating func run() async -> FileUpdater {
        let managedFiles = agentSettings.files
        let reloadAction = agentSettings.reload
        fileUpdater.adopt(managedFiles.map(\.file), reload: reloadAction)
        checkSchedule.recordSuccess(at: .now, interval: refreshInterval, jitter: 0)
        let inbox = ChangeInbox()
        var watchTask: Task<Void, Never>?
        let monitor = SessionMonitor(client: client, servedCredentials: servedCredentials, logger: logger)
        let monitorTask = managedFiles.allSatisfy(\.references.isEmpty) ? Task { await monitor.run() } : nil
        while !Task.isCancelled {
            if renewalSchedule.nextRunAt <= .now { await renewCredentials() }
            // Secrets cannot be read without credentials, so the renewal must succeed first.
            if !managedFiles.isEmpty, servedCredentials.current != nil {
                if watchTask == nil {
                    watchTask = startWatch(into: inbox)
                    // The first event requests a read of all secrets, so no change is missed between the first read and
                    // the start of the watch.
                    await inbox.wait(until: min(renewalSchedule.nextRunAt, .now + Self.sleepMax))
                }
                let changes = inbox.take()
                isWatchSlow = changes.isWatchSlow ?? isWatchSlow
                await refresh(dueFiles(after: changes))
            }
            // Report first, since the reload command may wait for a unit that systemd starts after the agent.
            if !Task.isCancelled { reportToSystemd() }
            updateHold()
            if fileUpdater.needsReload, reloadSchedule.nextRunAt <= .now {
                await reloadApplication(reloadAction)
                updateHold()
            }
            var nextWakeUp = min(renewalSchedule.nextRunAt, .now + Self.sleepMax)
            if !managedFiles.isEmpty, servedCredentials.current != nil {
                nextWakeUp = min(
                    nextWakeUp,
                    failedFiles.isEmpty
                        ? checkSchedule.nextRunAt : min(checkSchedule.nextRunAt, retrySchedule.nextRunAt))
            }
            if fileUpdater.needsReload { nextWakeUp = min(nextWakeUp, reloadSchedule.nextRunAt) }
            await inbox.wait(until: nextWakeUp)
        }
        watchTask?.cancel()
        monitorTask?.cancel()
        await watchTask?.value
        await monitorTask?.value
        return fileUpdater
    }

    private func updateHold() {
        let noticesAtOnce = !isWatchSlow || refreshInterval <= Holder.promptDelayMax
        holds.holder.setFollowsAtOnce(
            noticesAtOnce && agentSettings.reload.isConfigured && !hasReloadFailed && failedFiles.isEmpty)
        holds.update(paths: Set(agentSettings.files.map(\.file.path)), needsReload: fileUpdater.needsReload)
    }

    private var refreshInterval: Swift.Duration { .seconds(agentSettings.refreshSeconds ?? Self.refreshSecondsDefault) }

    /// The agent is ready once all its files exist. Files of an earlier run count, so that the application can start
    /// while the cluster is down.
    private func reportToSystemd() {
        let unwrittenPaths =
            agentSettings.files.filter { contents[$0.file] == nil }.map(\.file.path)
            + agentSettings.unusableTemplates.map(\.spec.path)
        if let path = unwrittenPaths.first(where: { !Self.isRegularFile($0) }) {
            systemd.report("cannot write \(path) yet; see the log")
        } else if servedCredentials.current == nil {
            systemd.report("has no credentials; see the log", isReady: true)
        } else if !unwrittenPaths.isEmpty || !failedFiles.isEmpty {
            systemd.report("keeps old files; see the log", isReady: true)
        } else {
            systemd.report("running", isReady: true)
        }
    }

    private static func isRegularFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    private func startWatch(into inbox: ChangeInbox) -> Task<Void, Never> {
        let references = agentSettings.files.flatMap(\.references)
        guard !references.isEmpty else { return Task { inbox.add(.readAgain) } }
        // If the agent polls by itself, the watcher does not need to.
        let pollInterval = agentSettings.refreshSeconds == nil ? refreshInterval : .seconds(86_400)
        let watcher = SecretWatcher(
            WatchTargets(references), client: client, pollInterval: pollInterval, logger: logger)
        return Task { await inbox.fill(from: watcher) }
    }

    private mutating func renewCredentials() async {
        let logger = self.logger
        do throws(ClientFailure) {
            let credentials = try await client.fetchCredentials()
            let isNew = credentials.expiry != nil || credentials.accessKeyID != servedCredentials.current?.accessKeyID
            servedCredentials.replace(with: credentials)
            renewalSchedule.recordSuccess(
                at: .now,
                interval: RetrySchedule.renewalPause(lifetime: credentials.expiry.map { $0 - WallClock.seconds }),
                jitter: .random(in: 0...1))
            outageWarningSchedule = RetrySchedule(nextRunAt: .now)
            if isNew { logger.notice("have new credentials", metadata: credentials.logMetadata) }
        } catch {
            renewalSchedule.recordFailure(at: .now, isOutage: error.isOutage, jitter: .random(in: 0...1))
            if error.isCallerRejected { servedCredentials.withdraw(because: error) }
            if error.isOutage {
                guard outageWarningSchedule.nextRunAt <= .now else { return }
                outageWarningSchedule.recordFailure(at: .now, jitter: 1)
            }
            logFailure(
                "cannot get new credentials; retrying", error,
                ["old_ones_are_good": "\(servedCredentials.current != nil)"])
        }
    }

    /// Returns the files whose secrets have changed, that were modified externally, or that are due for a retry.
    private mutating func dueFiles(after changes: ChangeInbox.PendingChanges) -> [ManagedFile] {
        let isCheckDue = checkSchedule.nextRunAt <= .now
        let isRetryDue = retrySchedule.nextRunAt <= .now
        if isCheckDue { checkSchedule.recordSuccess(at: .now, interval: refreshInterval, jitter: .random(in: 0...1)) }
        if isCheckDue, agentSettings.refreshSeconds != nil { return agentSettings.files }
        let directlyDueFiles = agentSettings.files.filter { managed in
            if changes.affects(managed) { return true }
            if failedFiles.contains(managed.file) { return isRetryDue || isCheckDue }
            return isCheckDue && contents[managed.file].map { fileUpdater.isIntact(managed.file, content: $0) } != true
        }
        // Include the other files that use the same secrets, so that all members of a secret move to a new version
        // together.
        let dueFiles = Set(directlyDueFiles.map(\.file))
        let ids = Set(directlyDueFiles.flatMap(\.secretIDs))
        return agentSettings.files.filter { dueFiles.contains($0.file) || !ids.isDisjoint(with: $0.secretIDs) }
    }

    /// Reads all secrets before writing the first file, so that values that change together cause one reload.
    private mutating func refresh(_ managedFiles: [ManagedFile]) async {
        guard !managedFiles.isEmpty else { return }
        let dueFiles = Set(managedFiles.map(\.file))
        let retriedFiles = managedFiles.filter { failedFiles.contains($0.file) }
        failedFiles.subtract(dueFiles)
        do throws(ClientFailure) {
            write(managedFiles, from: try await client.read(managedFiles.flatMap(\.references)))
        } catch {
            failedFiles.formUnion(dueFiles)
            logFailure("cannot refresh the files of secrets; retrying", error)
        }
        // A retry that finds the old value writes nothing, so the warning would remain the log's last word.
        for managed in retriedFiles where !failedFiles.contains(managed.file) && !Task.isCancelled {
            logger.notice("the file of a secret is up to date again", metadata: managed.logMetadata)
        }
        await client.close()
        if failedFiles.isEmpty {
            retrySchedule = RetrySchedule(nextRunAt: .now)
        } else if retrySchedule.nextRunAt <= .now {
            retrySchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
        }
    }

    private mutating func write(_ managedFiles: [ManagedFile], from fetchedVersions: FetchedVersions) {
        let reloadAction = agentSettings.reload
        let logger = self.logger
        var conflicts = configuration.conflicts
        let incompleteVersions = Self.incompleteVersions(for: managedFiles, in: fetchedVersions)
        let references = managedFiles.flatMap(\.references)
        for managed in managedFiles where !Task.isCancelled {
            do throws(ClientFailure) {
                let content = try managed.content(from: fetchedVersions)
                try fetchedVersions.requireUsers(of: managed.references, among: references)
                guard incompleteVersions.isDisjoint(with: managed.memberVersions(in: fetchedVersions)) else {
                    throw ClientFailure(
                        "another file with a member of the same secret cannot be filled, and the members must stay of one version"
                    )
                }
                let location = try managed.file.locate()
                // A directory may have appeared, or a link may have changed, since the conflicts were computed.
                if !conflicts.covers(managed.file, at: location) { conflicts = configuration.conflicts }
                try conflicts.check(managed.file)
                let isWritten = try fileUpdater.update(
                    content, in: managed.file, at: location, reload: reloadAction, logger: logger)
                contents[managed.file] = content
                let path = managed.file.path
                holds.record(fetchedVersions.logins(in: content, named: path, from: managed.references), in: path)
                guard isWritten else { continue }
                managed.logWrite(from: fetchedVersions, to: logger)
                // Retry a failing reload immediately, since the new value may fix it.
                reloadSchedule = RetrySchedule(nextRunAt: .now)
            } catch {
                failedFiles.insert(managed.file)
                let keeping = Self.isRegularFile(managed.file.path) ? "keeping the old one, and " : ""
                logFailure("cannot refresh the file of a secret; \(keeping)retrying", error, managed.logMetadata)
            }
        }
    }

    /// Returns the secret versions that cannot be written completely: a file with one of their members fails, or is
    /// held back by a file that fails.
    private static func incompleteVersions(for managedFiles: [ManagedFile], in fetchedVersions: FetchedVersions) -> Set<
        [String]
    > {
        var incomplete = Set(
            managedFiles.filter { (try? $0.content(from: fetchedVersions)) == nil }.flatMap {
                $0.memberVersions(in: fetchedVersions)
            })
        let groups = managedFiles.map { $0.memberVersions(in: fetchedVersions) }
        while let group = groups.first(where: { !$0.isDisjoint(with: incomplete) && !$0.isSubset(of: incomplete) }) {
            incomplete.formUnion(group)
        }
        return incomplete
    }

    private mutating func reloadApplication(_ reloadAction: ReloadAction) async {
        let logger = self.logger
        do throws(ClientFailure) {
            try await fileUpdater.runPendingReload(reloadAction, logger: logger)
            reloadSchedule = RetrySchedule(nextRunAt: .now)
            hasReloadFailed = false
        } catch {
            hasReloadFailed = true
            reloadSchedule.recordFailure(at: .now, jitter: .random(in: 0...1))
            logFailure("the application was not told of new values; retrying", error)
        }
    }

    /// Logs a failure as a warning, unless the task was cancelled and the failure is only a result of that.
    private func logFailure(_ message: Logger.Message, _ failure: ClientFailure, _ metadata: Logger.Metadata = [:]) {
        if !Task.isCancelled { logger.warning(message, metadata: metadata.merging(["reason": "\(failure)"]) { $1 }) }
    }
}

extension AccessCredentials {
    /// Log metadata that identifies the credentials.
    fileprivate var logMetadata: Logger.Metadata {
        var metadata: Logger.Metadata = ["access_key_id": "\(accessKeyID)"]
        if let expiry { metadata["until"] = "\(UTCTime(millisecondsSince1970: expiry * 1_000).text)" }
        return metadata
    }
}

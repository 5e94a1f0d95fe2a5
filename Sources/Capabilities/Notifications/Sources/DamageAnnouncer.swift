package import Keyring
package import Logging
internal import Node
package import Operator
internal import Processes
internal import State
internal import Telemetry

/// Sends notifications from a node whose state is damaged, and which therefore runs no capability.
package struct DamageAnnouncer: Sendable {
    private let directory: DataDirectory
    private let receivers: ReceiverCache
    private let sender: Sender
    private let timing: Timing

    package init(
        in directory: DataDirectory, keyring: Keyring, region: String, allowsShortSchedules: Bool, logger: Logger
    ) {
        self.directory = directory
        receivers = ReceiverCache(in: directory, keyring: keyring)
        sender = Sender(keyring: keyring, region: region, logger: logger)
        timing = allowsShortSchedules ? .short : Timing()
    }

    /// The findings about receivers that fail.
    package var findings: [Finding] { sender.findings }

    /// Returns when the task is cancelled, or if the receivers are unknown.
    ///
    /// - Parameter findings: Polled for the findings to announce.
    package func run(announcing findings: @escaping @Sendable () async -> [Finding]) async {
        do { try await runBlocking { try receivers.recover() } } catch {
            return sender.logger.warning(
                "the damaged node knows no receivers, so it sends no notification", metadata: ["error": "\(error)"])
        }
        await Dispatcher(
            source: DamageSource(directory: directory, findings: findings), receivers: receivers, sender: sender,
            timing: timing, taskFailures: TaskFailures(), clock: { WallClock.now }
        ).run()
    }
}

/// Shares its delivery state with ``OutageSource``, which announces the end after the repair.
private struct DamageSource: LocalSource {
    let topic = "damage"
    let directory: DataDirectory
    let findings: @Sendable () async -> [Finding]

    func observe(hasOpenFindings: Bool) async -> Observation? {
        var observation = Observation(await findings())
        observation.isComplete = false
        return observation
    }
}

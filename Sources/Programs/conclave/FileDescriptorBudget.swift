internal import FoundationEssentials
internal import Glibc
internal import Logging

/// Divides the process's file descriptor limit between the node and its clients.
///
/// A node stops if it cannot open its log. So descriptors are reserved for the log, the state, snapshots and peer
/// links, and clients get only the remainder, however many connect.
struct FileDescriptorBudget {
    /// The most descriptors that a serving node needs besides client connections: 160 for the peer links of the largest
    /// cluster and for unauthenticated connections to the peer port, 80 for the ops listener, 80 for snapshots and
    /// admin commands, 260 for new clients of a full node, and one per 64 MiB of log.
    private static let reservedDescriptorsMax = 1_024
    private static let opsConnectionsLimit = 64
    /// Each event loop uses three descriptors: one to poll, one for its timer and one for wake-ups.
    private static let descriptorsPerEventLoop = 3

    /// Maximum client connections: the configured limit, or the descriptors that remain if those are fewer.
    let clientConnectionsMax: Int
    /// Maximum watchers. They use the descriptors left over by clients; if those are too few, they may also take up to
    /// half of the client connections.
    let watchersMax: Int
    /// How many watchers have dedicated descriptors.
    let dedicatedWatcherCount: Int
    /// Maximum connections to the ops listener, taken from the node's reserve.
    let opsConnectionsMax: Int

    /// Raises the soft limit as far as the settings require. Systems start services with a limit of 1,024 for the sake
    /// of old programs (`man 2 select`).
    ///
    /// Called after the node has opened its data, and before it listens for clients.
    init(_ settings: ServeSettings, logger: Logger) {
        let inUse = Self.openDescriptorCount + Self.descriptorsPerEventLoop * settings.eventLoopCount
        let limit = Self.raiseLimit(
            to: inUse + Self.reservedDescriptorsMax + settings.connectionsMax + settings.watchersMax)
        let free = max(0, limit - inUse)
        let reserved = min(Self.reservedDescriptorsMax, free / 2)
        clientConnectionsMax = max(1, min(settings.connectionsMax, free - reserved))
        opsConnectionsMax = max(1, min(Self.opsConnectionsLimit, reserved / 4))
        dedicatedWatcherCount = max(0, min(settings.watchersMax, free - reserved - clientConnectionsMax))
        watchersMax = min(settings.watchersMax, dedicatedWatcherCount + clientConnectionsMax / 2)
        if watchersMax < settings.watchersMax {
            logger.notice(
                "watchers-max is lowered, since this process may not open enough files",
                metadata: [
                    "watchers_max": "\(watchersMax)", "asked_for": "\(settings.watchersMax)",
                    "open_files_max": "\(limit)",
                ])
        }
        guard clientConnectionsMax < settings.connectionsMax else { return }
        logger.warning(
            "connections-max is lowered, since this process may not open enough files: raise its hard limit (LimitNOFILE in systemd, nofile in Docker)",
            metadata: [
                "connections_max": "\(clientConnectionsMax)", "asked_for": "\(settings.connectionsMax)",
                "open_files_max": "\(limit)",
            ])
    }

    private static var openDescriptorCount: Int {
        // Without /proc, use an estimate for a freshly started node.
        (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").count) ?? 64
    }

    /// - Returns: The resulting soft limit.
    private static func raiseLimit(to desiredLimit: Int) -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return desiredLimit }
        if limit.rlim_cur < desiredLimit {
            var raised = limit
            raised.rlim_cur = min(rlim_t(desiredLimit), limit.rlim_max)
            if setrlimit(resource, &raised) == 0 { limit = raised }
        }
        return Int(clamping: limit.rlim_cur)
    }
}

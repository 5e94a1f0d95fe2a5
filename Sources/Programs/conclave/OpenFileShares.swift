internal import FoundationEssentials
internal import Glibc
internal import Logging

/// How the files and sockets that this process may have open at once are shared out.
///
/// A node that finds no descriptor for its log stops. So the log, the state, snapshots and the links to other nodes keep descriptors of
/// their own, and clients get the others, however many of them come.
struct OpenFileShares {
    /// What a node opens at most while it serves, besides its clients' connections: 130 for the links of the largest cluster and for whoever
    /// knocks there, 80 at the ops listener, a dozen for snapshots and the operator's commands, and one for each 64 MiB of log.
    private static let ownMax = 1_024
    private static let opsMax = 64
    /// An event loop waits with one, has a timer in another and is woken through a third.
    private static let perEventLoop = 3

    /// Connections of clients: as many as the settings say, or what is left for them.
    let clients: Int
    /// Watchers get the descriptors that clients leave. If those are too few, watchers may take up to half of the clients' connections.
    let watchers: Int
    /// How many of the watchers have descriptors of their own.
    let watcherConnections: Int
    /// Connections to the ops listener, out of the node's own share.
    let ops: Int

    /// Raises the soft limit as far as the settings need it: systems start services with 1,024, for the sake of old programs (`man 2 select`).
    ///
    /// Called when the node has opened its data, and before it listens for clients.
    init(_ settings: ServeSettings, logger: Logger) {
        let inUse = Self.openCount + Self.perEventLoop * settings.eventLoopCount
        let limit = Self.raise(to: inUse + Self.ownMax + settings.connectionsMax + settings.watchersMax)
        let free = max(0, limit - inUse)
        let own = min(Self.ownMax, free / 2)
        clients = max(1, min(settings.connectionsMax, free - own))
        ops = max(1, min(Self.opsMax, own / 4))
        watcherConnections = max(0, min(settings.watchersMax, free - own - clients))
        watchers = min(settings.watchersMax, watcherConnections + clients / 2)
        if watchers < settings.watchersMax {
            logger.notice(
                "watchers-max is lowered, since this process may not open enough files",
                metadata: ["watchers_max": "\(watchers)", "asked_for": "\(settings.watchersMax)", "open_files_max": "\(limit)"])
        }
        guard clients < settings.connectionsMax else { return }
        logger.warning(
            "connections-max is lowered, since this process may not open enough files: raise its hard limit (LimitNOFILE in systemd, nofile in Docker)",
            metadata: ["connections_max": "\(clients)", "asked_for": "\(settings.connectionsMax)", "open_files_max": "\(limit)"])
    }

    private static var openCount: Int {
        // Without /proc the descriptors of a node that has just started are about these.
        (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").count) ?? 64
    }

    /// - Returns: The soft limit from now on.
    private static func raise(to wanted: Int) -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return wanted }
        if limit.rlim_cur < wanted {
            var raised = limit
            raised.rlim_cur = min(rlim_t(wanted), limit.rlim_max)
            if setrlimit(resource, &raised) == 0 { limit = raised }
        }
        return Int(clamping: limit.rlim_cur)
    }
}

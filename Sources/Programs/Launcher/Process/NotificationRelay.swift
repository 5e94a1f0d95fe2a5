internal import CLinux
internal import CommandLine
internal import Glibc
internal import Processes

/// Passes the program's sd_notify(3) messages on to systemd, which by default hears only a unit's main process.
struct NotificationRelay {
    /// How often the watchdog is fed during a restart.
    private static let watchdogInterval = Duration.milliseconds(250)
    /// How long the watchdog is fed for a restarted program that says nothing: systemd's default timeout for a start.
    private static let startTimeout = Duration.seconds(90)
    /// systemd's own limit for a message.
    private static let byteCountMax = 4_096

    let socket: OwnedDescriptor
    /// The program's `NOTIFY_SOCKET`.
    let name: String
    private let managerName: String
    /// Nil unless this process feeds the watchdog in the program's place.
    private var watchdogEnd: ContinuousClock.Instant?
    /// The process that the program has named with `MAINPID`.
    var successor: pid_t?

    /// Fails without a service manager, or where Unix sockets are forbidden, to the program as well.
    init?() {
        guard let managerName = EnvironmentVariables.text(SystemdNotifier.socketVariable),
            managerName.hasPrefix("/") || managerName.hasPrefix("@")
        else { return nil }
        // Prefer a path, since some libraries know no abstract names.
        for place in ["/tmp/", "/dev/shm/", "@"] {
            let name = "\(place)conclave-notify-\(UInt64.random(in: 0 ... .max))"
            guard let socket = try? OwnedDescriptor(linux_notify_bind(name)) else { continue }
            (self.socket, self.name, self.managerName) = (socket, name, managerName)
            return
        }
        return nil
    }

    func removeSocketFile() { if name.hasPrefix("/") { unlink(name) } }

    /// Passes on the next message, if one of the program's processes has sent it. Any user can reach the socket, since
    /// the program may change its user.
    ///
    /// - Returns: Whether there was a message.
    mutating func relayNext(from processes: ProgramProcesses, isRestarting: Bool) -> Bool {
        var bytes = [UInt8](repeating: 0, count: Self.byteCountMax)
        var descriptors = [CInt](repeating: -1, count: linux_notify_descriptors_max)
        var count: CInt = 0
        var sender: pid_t = 0
        let size = linux_notify_receive(socket.rawValue, &bytes, Self.byteCountMax, &descriptors, &count, &sender)
        defer { for descriptor in descriptors.prefix(Int(count)) { close(descriptor) } }
        guard (0...Self.byteCountMax).contains(size), processes.contains(sender) else { return size >= 0 }
        var lines = String(decoding: bytes.prefix(size), as: UTF8.self).split(separator: "\n")
        if lines.contains("READY=1") || lines.contains("WATCHDOG=1") { watchdogEnd = nil }
        if let line = lines.last(where: { $0.hasPrefix("MAINPID=") }) {
            successor = pid_t(line.trimmingPrefix("MAINPID="))
        }
        // With these, systemd would stop the unit at a restart, or when a helper exits.
        let mayStop = !isRestarting && [processes.mainPID, successor].contains(sender)
        lines.removeAll { $0.hasPrefix("MAINPID") || $0 == "STOPPING=1" && !mayStop }
        let text = lines.joined(separator: "\n")
        if !text.isEmpty {
            linux_notify_send(managerName, text, text.utf8.count, descriptors, count, SystemdNotifier.timeoutSeconds)
        }
        return true
    }

    /// Feeds systemd's watchdog from the beginning of a restart until the new program is ready, or feeds it itself.
    ///
    /// - Returns: When to call again.
    mutating func feedWatchdog(isRestarting: Bool) -> ContinuousClock.Instant? {
        if isRestarting { watchdogEnd = .now + Self.startTimeout }
        guard let watchdogEnd, watchdogEnd > .now else { return nil }
        let text = "WATCHDOG=1"
        linux_notify_send(managerName, text, text.utf8.count, nil, 0, 0)
        return .now + Self.watchdogInterval
    }
}

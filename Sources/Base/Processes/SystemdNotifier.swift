internal import CLinux
internal import CommandLine
internal import Glibc
package import Logging
internal import Synchronization

/// Reports readiness and a status line to systemd, as sd_notify(3) does. Does nothing outside a `Type=notify` unit.
///
/// It never sends `STOPPING=1`, after which systemd would kill a node that restarts itself (``ProcessRestart``).
package final class SystemdNotifier: Sendable {
    /// Stays in the environment for ``ProcessRestart``, so a service must hide it from the processes that it starts.
    package static let socketVariable = "NOTIFY_SOCKET"
    /// How long readiness waits for room in systemd's queue, which can be full during a boot.
    package static let timeoutSeconds: CInt = 30

    private struct Delivery {
        var isReady = false
        var status: String?
        var hasWarned = false
    }

    private let socketName = EnvironmentVariables.text(SystemdNotifier.socketVariable)
    private let logger: Logger
    private let delivery = Mutex(Delivery())

    package init(logger: Logger) { self.logger = logger }

    /// Sets the line that `systemctl status` shows. Sends only what has changed, or was not delivered.
    ///
    /// - Parameter isReady: True completes the unit's start, which a later false does not undo.
    package func report(_ status: @autoclosure () -> String, isReady: Bool = false) {
        guard let socketName else { return }
        // A line break would start another assignment.
        let line = String(decoding: status().utf8.map { $0 < 0x20 ? 0x20 : $0 }, as: UTF8.self)
        delivery.withLock { delivery in
            let becomesReady = isReady && !delivery.isReady
            guard becomesReady || line != delivery.status else { return }
            let text = (becomesReady ? "READY=1\n" : "") + "STATUS=\(line)"
            let code = linux_notify_send(
                socketName, text, text.utf8.count, nil, 0, becomesReady ? Self.timeoutSeconds : 0)
            if code == 0 {
                delivery.isReady = delivery.isReady || isReady
                delivery.status = line
            } else if becomesReady, !delivery.hasWarned {
                delivery.hasWarned = true
                let reason = "\(Self.socketVariable): \(String(cString: strerror(code)))"
                logger.warning("systemd was not told that the service is ready", metadata: ["reason": "\(reason)"])
            }
        }
    }
}

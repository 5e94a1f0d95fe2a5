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
    private static let readyTimeoutSeconds = 30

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
            do {
                try Self.send((becomesReady ? "READY=1\n" : "") + "STATUS=\(line)", to: socketName, waits: becomesReady)
                delivery.isReady = delivery.isReady || isReady
                delivery.status = line
            } catch {
                guard becomesReady, !delivery.hasWarned else { return }
                delivery.hasWarned = true
                logger.warning("systemd was not told that the service is ready", metadata: ["reason": "\(error)"])
            }
        }
    }

    private static func send(_ message: String, to name: String, waits: Bool) throws(CommandFailure) {
        var address = sockaddr_un()
        var path = Array(name.utf8)
        guard name.hasPrefix("/") || name.hasPrefix("@"), path.count <= MemoryLayout.size(ofValue: address.sun_path)
        else {
            throw CommandFailure("\(socketVariable) is not the address of a Unix socket")
        }
        // An abstract address starts with NUL, and its length counts no terminator.
        if name.hasPrefix("@") { path[0] = 0 }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + path.count)

        let descriptor = socket(AF_UNIX, CInt(SOCK_DGRAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw lastError }
        defer { close(descriptor) }
        var timeout = timeval(tv_sec: readyTimeoutSeconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        let flags = CInt(MSG_NOSIGNAL) | (waits ? 0 : CInt(MSG_DONTWAIT))
        var sentCount: Int
        repeat {
            sentCount = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    sendto(descriptor, message, message.utf8.count, flags, $0, length)
                }
            }
        } while sentCount < 0 && errno == EINTR
        guard sentCount >= 0 else { throw lastError }
    }

    private static var lastError: CommandFailure { CommandFailure(String(cString: strerror(errno))) }
}

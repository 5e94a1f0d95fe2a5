internal import API
internal import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import HTTPServer
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Operator
internal import Processes
internal import Telemetry

extension NodeProcess {
    /// Starts a listener, and turns a bind or DNS failure into an error that names the address and its setting.
    static func startListener<Server>(
        _ setting: String, _ host: String, _ port: Int, _ start: () async throws -> Server
    ) async throws -> Server {
        do {
            return try await start()
        } catch let error as IOError {
            throw CommandFailure(
                "cannot listen on port \(port) of '\(host)' (\(setting)): \(String(cString: strerror(error.errnoCode)))"
            )
        } catch is SocketAddressError.UnknownHost {
            throw CommandFailure("cannot listen at '\(host)' (\(setting)): no address of this name can be found")
        }
    }

    func logDroppedConnections() {
        DroppedConnections.shared.setLog { [logger] tally in
            logger.warning(
                "connection dropped",
                metadata: [
                    "listener": "\(tally.listener.rawValue)", "reason": "\(tally.reason.rawValue)",
                    "from": "\(tally.lastAddress ?? "-")", "total": "\(tally.count)",
                ])
        }
    }

    func startOpsServer(_ responder: OpsResponder, _ budget: FileDescriptorBudget) async throws -> HTTPServer? {
        guard let address = settings.opsAddress else { return nil }
        var configuration = HTTPServer.Configuration()
        configuration.host = address.host
        configuration.port = address.port
        configuration.connectionsMax = budget.opsConnectionsMax
        configuration.connection.listener = .ops
        // Some balancers, such as AWS's NLB, send the header on health checks too.
        configuration.skipsProxyHeader = true
        let server = try await Self.startListener("ops-listen", address.host, address.port) {
            try await HTTPServer.start(
                configuration, tls: nil, responder: responder, group: MultiThreadedEventLoopGroup.singleton,
                logger: logger)
        }
        try TextFile.write(
            SocketAddress.text(address.host, server.address.port ?? address.port) + "\n", to: directory.opsAddressFile)
        return server
    }

    /// Serves the admin socket, health and metrics while a node that cannot start yet runs `work`.
    func withAdminListeners<Value>(
        _ responder: OpsResponder, status: String,
        answer: @escaping @Sendable (Data, any Channel) async -> AdminHandler.Response,
        during work: () async throws -> Value
    ) async throws -> Value {
        let admin = try await AdminServer.start(at: directory.adminSocket, group: MultiThreadedEventLoopGroup.singleton)
        {
            await answer($0, $1)
        }
        // Start this after the admin socket, so that a script can act as soon as /health reports the node's state.
        let opsServer = try await startOpsServer(responder, FileDescriptorBudget(settings, logger: .quiet))
        systemd.report(status, isReady: true)
        let value = try await work()
        unlink(directory.opsAddressFile)
        await opsServer?.shutdown(grace: .seconds(1))
        await admin.close()
        return value
    }
}

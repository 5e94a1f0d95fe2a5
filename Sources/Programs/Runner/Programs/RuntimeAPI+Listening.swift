internal import LoopbackServer
internal import NIOCore
internal import NIOHTTP1

extension RuntimeAPI {
    /// Serves this API on a free port of 127.0.0.1.
    func listen() async throws -> LoopbackServer {
        var limits = LoopbackServer.Limits()
        // Idle connections must neither exhaust the runner's file descriptors nor lock the program out.
        limits.connectionsMax = 16
        limits.closesConnections = true
        limits.bodyByteCountMax = FunctionOutcome.payloadBytesMax
        return try await LoopbackServer.start(
            limits: limits,
            onHead: { self.isAuthorized($0) ? nil : Reply.refusal(.forbidden, "Forbidden").response },
            onRequest: { self.reply(to: $0.head, body: $0.body, trailers: $0.trailers)?.response })
    }
}

extension RuntimeAPI.Reply {
    fileprivate var response: LoopbackResponse {
        var allHeaders: HTTPHeaders = [
            "Content-Type": "application/json", "Content-Length": "\(body.utf8.count)", "Connection": "close",
        ]
        allHeaders.add(contentsOf: headers)
        return LoopbackResponse(status, headers: allHeaders, body: ByteBuffer(string: body))
    }
}

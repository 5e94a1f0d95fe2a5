package import HTTPServer
package import NIOCore

/// Health and metrics, for monitoring: no TLS, no signature, on a listener of its own that belongs inside.
///
///     GET /health     200 when the node can serve clients, else 503; one line of JSON says why
///     GET /metrics    the Prometheus text format, version 0.0.4
///
/// HEAD gets the same status and no text. Health checks of load balancers ask in many ways: in HTTP/1.0 too, and without a `Host`.
///
/// Safe from any event loop.
package final class OpsResponder: Responder {
    /// Whether the node can serve, and one line that says how it stands.
    package struct Health: Sendable {
        package var canServe: Bool
        /// A JSON object.
        package var line: String

        package init(canServe: Bool, line: String) {
            self.canServe = canServe
            self.line = line
        }
    }

    private let health: @Sendable () -> Health
    private let metrics: @Sendable () -> MetricsPage

    /// - Parameters:
    ///   - health: Asked at each request; must not block.
    ///   - metrics: Likewise.
    package init(health: @escaping @Sendable () -> Health, metrics: @escaping @Sendable () -> MetricsPage) {
        self.health = health
        self.metrics = metrics
    }

    package func respond(to request: borrowing HTTPRequest, on eventLoop: any EventLoop) -> PendingResponse {
        guard request.methodIs("GET") || request.methodIs("HEAD") else {
            // An OPTIONS gets no 200: HAProxy's plain `option httpchk` asks so, and would take every node for healthy that still talks.
            var refusal = Self.text(405, "only GET and HEAD are answered here\n")
            refusal.headers = [HTTPHeader("Allow", "GET, HEAD")]
            return .now(refusal)
        }
        if request.pathIs("/health") {
            let health = health()
            return .now(Self.text(health.canServe ? 200 : 503, health.line + "\n", type: "application/json"))
        }
        if request.pathIs("/metrics") { return .now(Self.text(200, metrics().text, type: MetricsPage.contentType)) }
        return .now(Self.text(404, "there are /health and /metrics\n"))
    }

    package func takesUpload(at path: RawSpan) -> Bool { false }

    package func response(to failure: HTTPFailure) -> HTTPResponse { ErrorResponses.response(to: failure) }

    private static func text(_ status: UInt16, _ text: String, type: String = "text/plain; charset=utf-8") -> HTTPResponse {
        HTTPResponse(status: status, contentType: type, body: ByteBuffer(string: text))
    }
}

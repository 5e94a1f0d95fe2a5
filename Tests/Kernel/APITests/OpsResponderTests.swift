import Testing

@testable import API
@testable import HTTPSupport

@Suite("The ops listener")
struct OpsResponderTests {
    private func answer(_ request: String, canServe: Bool = true) throws -> String {
        let responder = OpsResponder(
            health: { OpsResponder.Health(canServe: canServe, line: "{}") },
            metrics: {
                var page = MetricsPage()
                page.add("a", .gauge, "One.", 1)
                return page
            })
        let connection = try TestConnection(responder)
        try connection.receive(request)
        return connection.output
    }

    /// Requests as sent by HAProxy's `option httpchk GET /health`, a browser, and Prometheus.
    @Test(arguments: [
        "GET /health HTTP/1.0\r\n\r\n", "GET /health HTTP/1.0\r\nHost: h\r\n\r\n",
        "GET /health HTTP/1.1\r\nHost: h\r\n\r\n",
    ])
    func `health is served over HTTP 1.0 and 1.1`(request: String) throws {
        #expect(try answer(request).hasPrefix("HTTP/1.1 200 OK\r\n") && answer(request).hasSuffix("\r\n\r\n{}\n"))
        #expect(try answer(request, canServe: false).hasPrefix("HTTP/1.1 503 "))
    }

    @Test(arguments: ["/health", "/metrics"])
    func `HEAD returns the status and length without a body`(path: String) throws {
        for version in ["HTTP/1.0\r\n\r\n", "HTTP/1.1\r\nHost: h\r\n\r\n"] {
            let output = try answer("HEAD \(path) \(version)")
            #expect(
                output.hasPrefix("HTTP/1.1 200 OK\r\n") && output.hasSuffix("\r\n\r\n")
                    && !output.contains("Content-Length: 0"))
        }
        #expect(try answer("HEAD /health HTTP/1.0\r\n\r\n", canServe: false).hasPrefix("HTTP/1.1 503 "))
    }

    @Test(arguments: ["POST", "PUT", "DELETE", "OPTIONS", "PATCH", "get"])
    func `other methods get 405 with an Allow header`(method: String) throws {
        let output = try answer("\(method) /health HTTP/1.1\r\nHost: h\r\n\r\n")
        #expect(output.hasPrefix("HTTP/1.1 405 ") && output.contains("\r\nAllow: GET, HEAD\r\n"))
    }
}

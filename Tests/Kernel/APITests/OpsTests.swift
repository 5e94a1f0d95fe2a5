import Telemetry
import Testing

@testable import API

@testable import HTTPSupport
@testable import Operator
@testable import Secrets

@testable import SecretsManager
@testable import conclave

@Suite("Metrics for Prometheus")
struct MetricsPageTests {
    @Test("each metric has a header, and label values are escaped")
    func page() {
        var page = MetricsPage()
        page.add(
            "a_total", .counter, "Counts.",
            [(labels: [("name", "x\"y\\z\n")], value: 3), (labels: [("name", "b")], value: 4)])
        page.add("b", .gauge, "One.", 5)
        page.add("c", .gauge, "None.", [(labels: [(String, String)], value: Int)]())
        #expect(
            page.text == """
                # HELP a_total Counts.
                # TYPE a_total counter
                a_total{name="x\\"y\\\\z\\n"} 3
                a_total{name="b"} 4
                # HELP b One.
                # TYPE b gauge
                b 5

                """)
    }

    @Test("a histogram has cumulative buckets, a sum in seconds and a count")
    func histogram() {
        let durations = LatencyHistogram()
        for taken in [40_000, 300_000, 20_000_000_000] as [UInt64] { durations.record(nanoseconds: taken) }
        var page = MetricsPage()
        page.add("d_seconds", "Takes.", [(labels: [("operation", "X")], reading: durations.reading)])
        let lines = page.text.split(separator: "\n").map(String.init)
        #expect(lines.prefix(2) == ["# HELP d_seconds Takes.", "# TYPE d_seconds histogram"])
        #expect(lines.count == 2 + LatencyHistogram.bounds.count + 3)
        for line in [
            #"d_seconds_bucket{operation="X",le="5e-05"} 1"#, #"d_seconds_bucket{operation="X",le="0.00025"} 1"#,
            #"d_seconds_bucket{operation="X",le="0.0005"} 2"#, #"d_seconds_bucket{operation="X",le="10.0"} 2"#,
            #"d_seconds_bucket{operation="X",le="+Inf"} 3"#, #"d_seconds_sum{operation="X"} 20.00034"#,
            #"d_seconds_count{operation="X"} 3"#,
        ] { #expect(lines.contains(line), "\(line)") }
    }

    @Test("requests are counted by operation and outcome across threads, and unknown ones as other")
    func counters() async {
        let counters = RequestCounters(services: Conclave.services)
        let reads = counters.counts(of: GetSecretValue.self, in: .secretsManager)
        await withTaskGroup(of: Void.self) { group in
            for _ in 0..<8 {
                group.addTask { for _ in 0..<1_000 { reads.record(status: 200, error: nil, nanoseconds: 1_000) } }
            }
        }
        reads.record(status: 400, error: "ResourceNotFoundException", nanoseconds: 2_000_000)
        reads.record(status: 400, error: "ThrottlingException", nanoseconds: 2_000_000)
        counters.unknownOperation.record(status: 503, error: nil, nanoseconds: 1_000)
        let all = counters.requests.filter { $0.value > 0 }.map {
            "\($0.labels.map { "\($0)=\($1)" }.joined(separator: ",")) \($0.value)"
        }
        #expect(
            all == [
                "service=secretsmanager,operation=GetSecretValue,outcome=ok 8000",
                "service=secretsmanager,operation=GetSecretValue,outcome=client_error 1",
                "service=secretsmanager,operation=GetSecretValue,outcome=throttled 1",
                "service=other,operation=other,outcome=server_error 1",
            ])
        #expect(
            counters.durations.filter { $0.reading.count > 0 }.map {
                "\($0.labels[1].1) \($0.reading.count) \($0.reading.nanoseconds)"
            } == [
                "GetSecretValue 8002 12000000", "other 1 1000",
            ])
    }

    @Test("all counters start at zero, so that the first errors show as an increase")
    func zeros() {
        let counters = RequestCounters(services: Conclave.services)
        let names =
            Conclave.services.flatMap { service in service.operations.map { "\(service.name) \($0.name)" } } + [
                "other other"
            ]
        #expect(counters.requests.count == names.count * RequestCounts.Outcome.allCases.count)
        #expect(
            Set(counters.requests.map { "\($0.labels[0].1) \($0.labels[1].1)" }) == Set(names)
                && counters.requests.allSatisfy { $0.value == 0 })
        #expect(counters.durations.count == names.count && counters.durations.allSatisfy { $0.reading.count == 0 })
    }
}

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

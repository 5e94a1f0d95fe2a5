package import Telemetry

/// Counts client requests by service, operation and outcome, and records their latency. Thread-safe.
package final class RequestCounters: Sendable {
    private let series: [(labels: [(String, String)], counts: RequestCounts)]
    /// Counts requests that match no known operation.
    let unknownOperation: RequestCounts

    package init(services: [Service]) {
        let names = services.flatMap { service in service.operations.map { (service.name, $0.name) } }.sorted {
            $0 < $1
        }
        unknownOperation = RequestCounts()
        series =
            names.map { ([("service", $0), ("operation", $1)], RequestCounts()) } + [
                ([("service", "other"), ("operation", "other")], unknownOperation)
            ]
    }

    func counts(of operation: any Operation.Type, in service: Service) -> RequestCounts {
        series.first { $0.labels[0].1 == service.name && $0.labels[1].1 == operation.name }?.counts ?? unknownOperation
    }

    /// All counters, including those at zero: Prometheus's `increase` only sees growth after a counter's first sample.
    package var requests: [(labels: [(String, String)], value: UInt64)] {
        series.flatMap { labels, counts in
            RequestCounts.Outcome.allCases.map { (labels + [("outcome", $0.label)], counts.count(of: $0)) }
        }
    }

    /// Returns the number of calls to each operation of a service, regardless of outcome.
    package func calls(of service: Service) -> [(operation: String, count: UInt64)] {
        series.filter { $0.labels[0].1 == service.name }.map { ($0.labels[1].1, $0.counts.durations.reading.count) }
    }

    /// The latency histogram of each operation.
    package var durations: [(labels: [(String, String)], reading: LatencyHistogram.Reading)] {
        series.map { (labels: $0.labels, reading: $0.counts.durations.reading) }
    }
}

/// The counters of one operation. Recording a request costs three relaxed atomic additions.
final class RequestCounts: Sendable {
    enum Outcome: Int, CaseIterable {
        case ok, clientError, throttled, serverError

        init(status: UInt16, error: String?) {
            self =
                switch status {
                case 200..<300: .ok
                case 500...: .serverError
                default: error == "ThrottlingException" ? .throttled : .clientError
                }
        }

        var label: String {
            switch self {
            case .ok: "ok"
            case .clientError: "client_error"
            case .throttled: "throttled"
            case .serverError: "server_error"
            }
        }
    }

    private let counters = Outcome.allCases.map { _ in RelaxedCounter() }
    let durations = LatencyHistogram()

    func count(of outcome: Outcome) -> UInt64 { counters[outcome.rawValue].value }

    /// - Parameter nanoseconds: The request's latency; nil for a poll, whose time is spent waiting.
    func record(status: UInt16, error: String?, nanoseconds: UInt64?) {
        counters[Outcome(status: status, error: error).rawValue].add(1)
        if let nanoseconds { durations.record(nanoseconds: nanoseconds) }
    }
}

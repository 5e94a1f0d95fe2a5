package import Telemetry

/// Requests of clients, counted by service, operation and outcome, and how long they took. Safe from any thread.
package final class RequestCounters: Sendable {
    private let all: [(labels: [(String, String)], counts: RequestCounts)]
    /// For what is no operation of ours.
    let other: RequestCounts

    package init(services: [Service]) {
        let names = services.flatMap { service in service.operations.map { (service.name, $0.name) } }.sorted { $0 < $1 }
        other = RequestCounts()
        all = names.map { ([("service", $0), ("operation", $1)], RequestCounts()) } + [([("service", "other"), ("operation", "other")], other)]
    }

    func counts(of operation: any Operation.Type, in service: Service) -> RequestCounts {
        all.first { $0.labels[0].1 == service.name && $0.labels[1].1 == operation.name }?.counts ?? other
    }

    /// Every count. Those that are zero are there, too: Prometheus' `increase` sees a counter grow only from the first value that it was told.
    package var requests: [(labels: [(String, String)], value: UInt64)] {
        all.flatMap { labels, counts in
            RequestCounts.Outcome.allCases.map { (labels + [("outcome", $0.label)], counts.count(of: $0)) }
        }
    }

    /// Of each operation of a service, whatever the outcome.
    package func calls(of service: Service) -> [(operation: String, count: UInt64)] {
        all.filter { $0.labels[0].1 == service.name }.map { ($0.labels[1].1, $0.counts.durations.reading.count) }
    }

    /// How long requests took, for every operation.
    package var durations: [(labels: [(String, String)], reading: LatencyHistogram.Reading)] {
        all.map { (labels: $0.labels, reading: $0.counts.durations.reading) }
    }
}

/// Of one operation. One request costs three relaxed additions.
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

    /// - Parameter nanoseconds: Nil for a request that only waited.
    func count(status: UInt16, error: String?, nanoseconds: UInt64?) {
        counters[Outcome(status: status, error: error).rawValue].add(1)
        if let nanoseconds { durations.record(nanoseconds: nanoseconds) }
    }
}

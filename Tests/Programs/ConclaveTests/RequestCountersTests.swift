import Telemetry
import Testing

@testable import API
@testable import Operator
@testable import Secrets
@testable import SecretsManager
@testable import conclave

@Suite("Request counters of the shipped services")
struct RequestCountersTests {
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

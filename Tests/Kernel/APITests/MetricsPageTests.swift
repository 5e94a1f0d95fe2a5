import Telemetry
import Testing

@testable import API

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
}

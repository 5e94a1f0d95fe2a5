internal import Encodings
package import Telemetry

/// One page of metrics in the Prometheus text format, version 0.0.4, put together at each scrape.
package struct MetricsPage: Sendable {
    package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    package enum Kind: String, Sendable { case counter, gauge, histogram }

    package private(set) var text = ""

    package init() {}

    /// A metric with one value.
    package mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: some Numeric) {
        add(name, kind, help, [([], value)])
    }

    /// A metric with a value for each set of labels. Nothing is written for none.
    package mutating func add<Value: Numeric>(
        _ name: String, _ kind: Kind, _ help: String, _ samples: [(labels: [(String, String)], value: Value)]
    ) {
        guard !samples.isEmpty else { return }
        head(name, kind, help)
        for sample in samples { line(name, sample.labels, sample.value) }
    }

    /// How long things took, for each set of labels, in seconds. Nothing is written for none.
    ///
    /// - Parameter isSparse: Whether an empty histogram has only `_count`, `_sum` and the bucket `+Inf`, which saves some twenty series.
    package mutating func add(
        _ name: String, _ help: String, _ samples: [(labels: [(String, String)], reading: LatencyHistogram.Reading)],
        isSparse: Bool = false
    ) {
        guard !samples.isEmpty else { return }
        head(name, .histogram, help)
        for (labels, reading) in samples {
            let ends = LatencyHistogram.bounds.map { "\(Self.seconds($0))" } + ["+Inf"]
            for (end, count) in zip(ends, reading.cumulative).suffix(isSparse && reading.count == 0 ? 1 : .max) {
                line(name + "_bucket", labels + [("le", end)], count)
            }
            line(name + "_sum", labels, Self.seconds(reading.nanoseconds))
            line(name + "_count", labels, reading.count)
        }
    }

    private mutating func head(_ name: String, _ kind: Kind, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }

    private mutating func line(_ name: String, _ labels: [(String, String)], _ value: some Numeric) {
        let labels = labels.map { "\($0)=\"\(Self.escaped($1))\"" }.joined(separator: ",")
        text += name + (labels.isEmpty ? "" : "{\(labels)}") + " \(value)\n"
    }

    private static func seconds(_ nanoseconds: UInt64) -> Double { Double(nanoseconds) / 1e9 }

    private static func escaped(_ value: String) -> String {
        var result = ""
        for scalar in value.redactingTokens.unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}

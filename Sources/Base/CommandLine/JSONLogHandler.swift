internal import Encodings
internal import Glibc
package import Logging
internal import NIOCore
internal import Telemetry

/// Writes each log event to standard error as one JSON object on one line.
///
/// A value type without shared state: one `write(2)` per event, so that lines of several threads never mix. Every string is
/// escaped, control characters included: what a caller sends cannot forge a line. Tokens lose their secrets.
package struct JSONLogHandler: LogHandler {
    package var logLevel: Logger.Level
    package var metadata: Logger.Metadata = [:]

    package init(logLevel: Logger.Level) { self.logLevel = logLevel }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var line = LogLine(level: event.level, message: event.message.description)
        for (key, value) in metadata.sorted(by: { $0.key < $1.key }) { line.append(key, value) }
        for (key, value) in (event.metadata ?? [:]).sorted(by: { $0.key < $1.key }) { line.append(key, value) }
        if let error = event.error { line.append("error", "\(error)") }
        line.write(to: STDERR_FILENO)
    }
}

extension Logger {
    /// For commands, which say themselves how they went.
    package static var quiet: Logger { Logger(label: "conclave") { _ in JSONLogHandler(logLevel: .error) } }
}

/// One line of the log, while it is built.
private struct LogLine {
    private var bytes: [UInt8] = []

    init(level: Logger.Level, message: String) {
        let now = WallClock.milliseconds
        bytes.reserveCapacity(256)
        raw(#"{"time":""#)
        raw(UTCTime(millisecondsSince1970: now).text)
        raw(#"","level":""#)
        raw(level.rawValue)
        raw(#"","message":"#)
        quoted(message)
    }

    mutating func append(_ key: String, _ value: Logger.MetadataValue) {
        raw(",")
        quoted(key)
        raw(":")
        append(value)
    }

    private mutating func append(_ value: Logger.MetadataValue) {
        switch value {
        case .string(let text): quoted(text)
        case .stringConvertible(let value): quoted((value as? SocketAddress)?.hostAndPort ?? value.description)
        case .array(let values):
            raw("[")
            for (i, value) in values.enumerated() {
                if i > 0 { raw(",") }
                append(value)
            }
            raw("]")
        case .dictionary(let values):
            raw("{")
            for (i, (key, value)) in values.sorted(by: { $0.key < $1.key }).enumerated() {
                if i > 0 { raw(",") }
                quoted(key)
                raw(":")
                append(value)
            }
            raw("}")
        }
    }

    mutating func write(to descriptor: CInt) {
        raw("}\n")
        bytes.withUnsafeBytes { line in
            var done = 0
            while done < line.count {
                let count = Glibc.write(descriptor, line.baseAddress?.advanced(by: done), line.count - done)
                if count < 0 && errno == EINTR { continue }
                // A log that cannot be written must not stop the service.
                guard count > 0 else { return }
                done += count
            }
        }
    }

    private mutating func raw(_ text: String) { bytes.append(contentsOf: text.utf8) }

    private mutating func quoted(_ text: String) {
        bytes.append(UInt8(ascii: "\""))
        raw(JSONEscape.escaped(text.redactingTokens, isControl: ControlCharacters.contains))
        bytes.append(UInt8(ascii: "\""))
    }
}

extension SocketAddress {
    /// As operators write an address: `127.0.0.1:8443`, `[::1]:8443`; nil for one that is no Internet address.
    var hostAndPort: String? {
        guard let ipAddress, let port else { return nil }
        return Self.text(ipAddress, port)
    }

    /// The same of a name or an address, which has no brackets.
    package static func text(_ host: String, _ port: Int) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

internal import AWSClient
internal import CommandLine
internal import Logging

/// Writes each event to standard error as a message for people. The message names this command, since the program
/// writes there too.
struct TextLogHandler: LogHandler {
    var logLevel: Logger.Level
    var metadata: Logger.Metadata = [:]

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let details = (event.metadata ?? [:]).sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(
            separator: "; ")
        let level = event.level > .notice ? "\(event.level): " : ""
        let line = "\(event.message)\(details.isEmpty ? "" : " (\(details))")".asOneLine
        // A warning must keep its start, which says what happens to the running program.
        let text = event.level == .error ? AccessDenial.rewording(line) : line
        FileHandles.printToStandardError("conclave run: \(level)\(text)")
    }
}

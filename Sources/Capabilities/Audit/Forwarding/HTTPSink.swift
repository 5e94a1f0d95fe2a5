internal import CommandLine
internal import HTTPClient
internal import NIOCore

/// Posts JSON lines: each record, followed by the events that EventBridge would get for it.
struct HTTPSink: AuditSink {
    let name = "sink"
    let settingName = "audit-sink"
    let batching = Batching.immediate
    let url: HTTPSURL
    let tls: ClientTLS
    let authorizationFile: String?

    static func authorization(in file: String) throws(CommandFailure) -> String {
        let text = try TextFile.read(file).trimmed
        guard !text.isEmpty, text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) else {
            throw CommandFailure("'\(file)' must hold one line, like 'Bearer TOKEN'")
        }
        return text
    }

    func deliver(_ events: [CloudTrailEvent], region: String) async throws {
        var headers = [
            (name: "host", value: url.endpoint.hostHeader), (name: "content-type", value: "application/x-ndjson"),
        ]
        if let authorizationFile { headers.append(("authorization", try Self.authorization(in: authorizationFile))) }
        let connection = try await HTTPSConnection.open(url.endpoint, tls: tls)
        let lines = events.flatMap { [$0.json] + $0.eventBridgeEvents }.map(\.asOneLine)
        let answer = try await connection.postAndClose(
            url.target, headers: headers, body: ByteBuffer(string: lines.joined(separator: "\n") + "\n"))
        guard (200..<300).contains(answer.status) else {
            throw CommandFailure("it answers with status \(answer.status)")
        }
    }
}

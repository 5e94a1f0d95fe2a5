internal import Encodings
internal import FoundationEssentials
internal import Operator

/// The cluster that sends a message.
struct Origin: Sendable {
    let cluster: String
    let region: String
}

extension Message {
    /// The JSON to post to a receiver of the given kind.
    func body(for kind: Receiver.Kind, from origin: Origin) throws -> String {
        let body: any Encodable =
            switch kind {
            case .slack: ["text": chatLines(from: origin).map(\.slackText).joined(separator: "\n")]
            case .teams: TeamsBody(chatLines(from: origin))
            case .webhook:
                WebhookBody(
                    timestamp: timestamp,
                    data: WebhookBody.Data(cluster: origin.cluster, region: origin.region, events: events))
            }
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        if kind == .webhook { encoder.keyEncodingStrategy = .convertToSnakeCase }
        return String(decoding: try encoder.encode(body), as: UTF8.self).redactingTokens
    }

    /// Lists the first events, and counts the others.
    private func chatLines(from origin: Origin) -> [ChatLine] {
        var lines = [ChatLine("Conclave cluster \(origin.cluster), region \(origin.region)")]
        lines += ChatLine.lines(fitting: events)
        let omittedEvents = events.dropFirst(lines.count - 1)
        if !omittedEvents.isEmpty {
            let counts = Dictionary(omittedEvents.map { ($0.category, $0.finding?.count ?? 1) }, uniquingKeysWith: +)
            lines.append(
                ChatLine("Not listed: " + counts.map { "\($0.value) \($0.key)" }.sorted().joined(separator: ", ") + ".")
            )
        }
        if isProbe == true { lines.append(ChatLine("The test was sent because the previous message was refused.")) }
        if events.contains(where: { $0.type == .findingBegan }) {
            lines.append(ChatLine("Run 'conclave status' for causes and fixes."))
        }
        return lines
    }
}

extension ChatLine {
    /// Returns the lines of the first events that fit into one message. The first always fits, so that an oversized
    /// request cannot block the queue.
    static func lines(fitting events: [Event]) -> [ChatLine] {
        var lines: [ChatLine] = []
        var byteCount = 0
        for line in events.prefix(countMax).map(\.chatLine) {
            byteCount += line.slackText.utf8.count
            guard lines.isEmpty || byteCount <= totalByteCountMax else { break }
            lines.append(line)
        }
        return lines
    }
}

extension Event {
    fileprivate var category: String {
        guard let finding else { return type.rawValue }
        return type == .findingEnded ? "\(finding.code) ended" : finding.code
    }

    fileprivate var chatLine: ChatLine {
        if let request { return chatLine(for: request) }
        guard let finding else { return ChatLine("This is a test. Notifications reach this channel.") }
        guard type == .findingBegan else {
            return ChatLine(parts: [.fixed("Ended: \(finding.code): "), .untrusted(finding.subject)])
        }
        let label = finding.severity == .critical ? "CRITICAL" : "Warning"
        let details = [
            finding.expires.map { ", expiry \($0)" }, finding.flapping.map { _ in " (comes and goes)" },
        ]
        return ChatLine(parts: [
            .fixed("\(label): \(finding.code): "),
            finding.count.map { .fixed("\($0) others") } ?? .untrusted(finding.subject),
            .fixed(details.compactMap { $0 }.joined()),
        ])
    }

    private func chatLine(for request: RequestSummary) -> ChatLine {
        let (minutes, seconds) = request.durationSeconds.quotientAndRemainder(dividingBy: 60)
        let duration =
            seconds != 0 ? "\(request.durationSeconds)s" : minutes % 60 != 0 ? "\(minutes)m" : "\(minutes / 60)h"
        let access: [ChatLine.Part] = [
            .untrusted(request.person), .fixed(" asks for \(request.right) access to "), .untrusted(request.pattern),
            .fixed(" in account \(request.account) for \(duration)."),
            .fixed(" Reason: "), .untrusted(request.reason), .fixed("."),
        ]
        guard type == .requestCreated else {
            let decision: [ChatLine.Part] = [
                .fixed(type == .requestApproved ? "Approved by " : "Denied by "), .untrusted(request.decidedBy ?? "?"),
                .fixed(": "),
            ]
            return ChatLine(parts: decision + access)
        }
        let details: [ChatLine.Part] = [.fixed(" Approvers: "), .untrusted(request.approvers), .fixed(".")]
        return ChatLine(parts: [.fixed("Request \(request.id): ")] + access + details, requestURL: request.url)
    }
}

private struct WebhookBody: Encodable {
    struct Data: Encodable {
        let cluster: String
        let region: String
        let events: [Event]
    }

    let type = "conclave.notification"
    let timestamp: String
    let data: Data
}

import Operator
import Testing

@testable import Notifications

extension RequestSummary {
    static func sample(id: String, reason: String = "<!here>") -> RequestSummary {
        RequestSummary(
            id: id, account: "1", person: "ann", right: "read", pattern: "prod/*", reason: reason,
            durationSeconds: 5_400, approvers: "sre", url: "https://c/\(id)")
    }
}

@Suite("What a receiver gets")
struct MessageBodyTests {
    private func body(_ kind: Receiver.Kind, subjects: [String]) throws -> String {
        let findings = subjects.map { Finding(NodeFindingCode.diskLow, subject: $0, text: "TEXT", advice: "ADVICE") }
        let events = Observation(findings).findings.map { Event(type: .findingBegan, finding: $0) }
        return try Message(timestamp: "T", events: events).body(for: kind, from: Origin(cluster: "c", region: "r"))
    }

    @Test func webhookAndSlackHaveStableFormats() throws {
        #expect(
            try body(.webhook, subjects: ["node 2"])
                == #"{"data":{"cluster":"c","events":[{"finding":{"code":"disk-low","severity":"critical","#
                + #""subject":"node 2"},"type":"finding.began"}],"region":"r"},"timestamp":"T","#
                + #""type":"conclave.notification"}"#)
        #expect(
            try body(.slack, subjects: ["node 2"])
                == #"{"text":"Conclave cluster c, region r\nCRITICAL: disk-low: `node 2`\n"#
                + #"Run 'conclave status' for causes and fixes."}"#)
    }

    @Test func requestHasALinkAndItsReasonIsText() throws {
        let message = Message(timestamp: "T", events: [Event(type: .requestCreated, request: .sample(id: "7"))])
        let origin = Origin(cluster: "c", region: "r")
        #expect(
            try message.body(for: .slack, from: origin)
                == #"{"text":"Conclave cluster c, region r\nRequest 7: `ann` asks for read access to `prod/*` in account 1 "#
                + #"for 90m. Reason: `&lt;!here&gt;`. Approvers: `sre`. <https://c/7|Open the request>"}"#)
        let link = #"{"text":"[Open the request](https://c/7)","type":"TextBlock"}"#
        #expect(try message.body(for: .teams, from: origin).firstRange(of: link) != nil)
        let decision = Message(timestamp: "T", events: [Event(type: .requestApproved, request: .sample(id: "7"))])
        #expect(try decision.body(for: .slack, from: origin).hasSuffix(#"for 90m. Reason: `&lt;!here&gt;`."}"#))
    }

    @Test(arguments: ["a", "é", "障", "😀", "か\u{3099}", "🇯🇵"] as [Character])
    func textIsShortenedBetweenCharacters(character: Character) {
        for limit in 16...40 {
            let half = String(repeating: character, count: limit / 2 / character.utf8.count)
            #expect(String(repeating: character, count: 50).shortened(toByteCount: limit) == "\(half)…\(half)")
        }
    }

    @Test func usersTextCanNeitherMentionNorLink() {
        let line = ChatLine(parts: [.untrusted("` <!channel> @here #general\nhttps://a.example & [x](y)")])
        let visible = String(line.slackText.unicodeScalars.map { $0 == "\u{200B}" ? "|" : Character($0) })
        #expect(visible == #"`' &lt;!channel&gt; @|here #|general\u000ahttps:|//a.|example &amp; [x](y)`"#)
    }

    @Test(arguments: [Receiver.Kind.slack, .teams], ["a", "<", "\u{1}", "@", "😀"])
    func longMessageStaysWithinTheLimitsOfChatPrograms(kind: Receiver.Kind, character: String) throws {
        let text = try body(kind, subjects: (0..<100).map { String(repeating: character, count: 600) + "\($0)" })
        #expect(text.utf8.count < 16_000 && text.split(separator: "Not listed: ").count == 2)
    }
}

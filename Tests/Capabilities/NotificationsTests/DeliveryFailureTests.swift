import Crypto
import Testing

@testable import HTTPClient
@testable import Notifications

@Suite("What a receiver's response means")
struct DeliveryFailureTests {
    private static let teamsError =
        "Webhook message delivery failed with error: Microsoft Teams endpoint returned HTTP error"

    private func failure(_ status: Int, _ body: String, _ kind: Receiver.Kind = .slack) -> DeliveryFailure? {
        let bytes = Array(body.utf8)
        return DeliveryFailure(
            ClientResponse(status: status, body: SecretBytes(copying: bytes.span.bytes)), from: "h", kind: kind)
    }

    @Test(arguments: Receiver.Kind.allCases) func confirmationsOfAllServicesAreAccepted(kind: Receiver.Kind) {
        let responses = [
            ("Slack, Mattermost", 200, "ok"), ("Slack's API", 200, #"{"ok":true}"#), ("Discord", 204, ""),
            ("Rocket.Chat", 200, #"{"success":true}"#), ("Zulip", 200, #"{"result":"success","msg":""}"#),
            (
                "Google Chat echoes the text", 200,
                #"{"name":"spaces/a","text":"<html> no_text \#(Self.teamsError) 429"}"#
            ),
            ("a truncated echo", 200, #"{"text":"\#(Self.teamsError) 429"#),
            ("Teams connector", 200, "1"), ("Teams workflow", 202, ""), ("a relay", 201, "<queued/>"),
        ]
        for (service, status, body) in responses { #expect(failure(status, body, kind) == nil, "\(service)") }
    }

    @Test(arguments: [
        "\u{FEFF}\r\n<!DOCTYPE html><title>Sign in", "<!-- sso --><HTML>", #"{"ok":false}"#, "no_service\n",
        #"{"success":false,"error":{}}"#, "\(teamsError) 413", "Webhook message delivery failed with error: other",
    ])
    func errorInASuccessfulResponseFailsOnlyChat(body: String) {
        #expect(failure(200, body, .slack)?.isRefusal == true && failure(200, body, .teams)?.isRefusal == true)
        #expect(failure(200, body, .webhook) == nil)
    }

    @Test func throttlingAndOutagesAreNoRefusals() {
        #expect((300..<600).filter { failure($0, "ok")?.isRefusal != true } == [408, 410, 429, 503])
        #expect(failure(200, "\(Self.teamsError) 429 with ContextId", .teams)?.isRefusal == false)
        #expect((300..<600).filter { failure($0, "")?.mayBeTransient == true } == Array(500..<600))
        #expect(failure(410, "")?.retryAfter == .seconds(3_600))
    }

    @Test func onlyKnownErrorCodesAreQuoted() {
        #expect(failure(410, "channel_is_archived")?.description == "h answers with status 410 (channel_is_archived)")
        #expect(failure(200, #"{"ok":false,"error":"no_text"}"#)?.description.hasSuffix("(no_text)") == true)
        for body in ["secret_token", #"{"error":"secret_token"}"#] {
            #expect(failure(404, body)?.description == "h answers with status 404")
        }
    }
}

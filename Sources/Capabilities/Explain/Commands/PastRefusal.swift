internal import Audit
internal import CommandLine
internal import FoundationEssentials
internal import Operator

/// A denied request from the audit trail, re-evaluated against the current policies.
struct PastRefusal: Encodable {
    private let requestId: String
    private let time: String
    /// The error message that the caller received.
    private let message: String
    private var answer: AccessAnswer?
    /// Why the request could not be re-evaluated; for example, the caller may no longer exist.
    private var problem: String?

    /// The parts of the CloudTrail event that are needed here.
    private struct Event: Decodable {
        struct Identity: Decodable {
            struct Session: Decodable {
                let sourceIdentity: String?
                let attributes: [String: String]?
            }
            let arn, principalId, userName: String?
            let sessionContext: Session?
        }
        struct AdditionalEventData: Decodable { let denied: [String]? }

        let requestID: String
        let userIdentity: Identity
        let userAgent, errorMessage: String?
        let additionalEventData: AdditionalEventData
    }

    init(_ record: FoundRecord, using transport: QueryTransport, context: [String: [String]]) async throws {
        let event = try JSONDecoder().decode(Event.self, from: Data(record.cloudTrailEvent.utf8))
        let deniedSecret = event.additionalEventData.denied?.first
        let batchMessage = deniedSecret.map {
            "In a batch, not authorized to perform: secretsmanager:GetSecretValue on resource: \($0)"
        }
        requestId = event.requestID
        time = record.time
        message = event.errorMessage ?? batchMessage ?? ""
        // A call may need several permissions; AWS's error message names the missing one.
        let words = message.split(separator: " ").map(String.init)
        func word(after marker: String) -> String? { words.drop { $0 != marker }.dropFirst().first }
        let resourceInMessage = word(after: "resource:").flatMap { $0.hasPrefix("arn:") ? $0 : nil }
        var context = context
        let session = event.userIdentity.sessionContext
        let isSignIn = record.service == "signin"
        let recordedContext = [
            ("aws:SourceIp", record.address), ("aws:UserAgent", event.userAgent),
            ("aws:SourceIdentity", session?.sourceIdentity),
            ("aws:MultiFactorAuthPresent", session?.attributes?["mfaAuthenticated"]),
            ("conclave:RemovesProtection", message.contains("(conclave:RemovesProtection)") ? "true" : nil),
        ]
        for (key, value) in recordedContext {
            context[key] = context[key] ?? value.map { [$0] }
        }
        let query = ExplainAccess(
            principal: (isSignIn ? event.userIdentity.userName : event.userIdentity.arn) ?? event.userIdentity
                .principalId ?? "",
            action: isSignIn ? "SignIn" : word(after: "perform:") ?? "\(record.service ?? ""):\(record.action)",
            resource: resourceInMessage ?? record.secrets.first ?? record.resources.first ?? "*", context: context)
        do { answer = try await transport.explain(query) } catch { problem = "\(error)" }
    }

    var text: String {
        let currentDecision =
            answer.map { "With the current policies:\n" + AccessReport($0).text }
            ?? "It cannot be decided again: \(problem?.asOneLine ?? "").\n"
        return "Request \(requestId), \(time)\n\(message.asOneLine)\n\n\(currentDecision)"
    }
}

internal import AWSClient
internal import Audit
internal import CommandLine
internal import Operator

/// A denied request from the audit trail, re-evaluated against the current policies.
struct PastRefusal: Encodable {
    /// A token is not kept, so its refusal has the cause that was recorded at the time.
    private struct RefusedToken: Encodable {
        let subject: String
        let role: String
        let cause: String

        var text: String {
            "At that time:\nREFUSED\n  who   \(subject.asOneLine)\n  role  \(role.asOneLine)\n\n\(cause.asOneLine)\n"
        }
    }

    private let requestId: String
    private let time: String
    /// The error message that the caller received.
    private let message: String
    private var answer: AccessAnswer?
    private var token: RefusedToken?
    /// Why the request could not be re-evaluated; for example, the caller may no longer exist.
    private var problem: String?

    /// Returns the record's refusal, or one for each denied secret of a batch.
    static func all(in record: FoundRecord, using transport: QueryTransport, context: [String: [String]]) async throws
        -> [PastRefusal]
    {
        let call = try RecordedCall(record)
        var refusals: [PastRefusal] = []
        for message in call.messages {
            var refusal = PastRefusal(requestId: call.requestID, time: record.time, message: message)
            if let subject = call.tokenSubject {
                refusal.token = RefusedToken(
                    subject: subject, role: record.resources.first ?? "",
                    cause: call.trustRefusal ?? "Only nodes of release 0.11.0 or later record the cause.")
                return [refusal]
            }
            do {
                refusal.answer = try await transport.send(call.query(for: message, overrides: context))
            } catch {
                refusal.problem = "\(error)"
            }
            if refusal.answer?.allowed == true, ErrorPhrase.sessionPolicy.occurs(in: message) {
                refusal.answer = nil
                refusal.problem = "only the session's own policy refuses it, and no node stores that"
            } else if refusal.answer?.allowed == true, record.service == "conclave",
                !ErrorPhrase.policyDenial.occurs(in: message)
            {
                refusal.answer = nil
                refusal.problem = "no policy refused it; the message above gives the cause"
            }
            refusals.append(refusal)
        }
        return refusals
    }

    var text: String {
        let currentDecision =
            answer.map { "With the current policies:\n" + AccessReport($0).text }
            ?? token?.text ?? "It cannot be decided again: \(problem?.asOneLine ?? "").\n"
        return "Request \(requestId), \(time)\n\(message.asOneLine)\n\n\(currentDecision)"
    }
}

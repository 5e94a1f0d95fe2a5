internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Node
internal import Operator
internal import State

/// Asks a node to search for a value. This is not an `AdminQuery`, so that the API offers no way to test guesses.
///
/// The response has one ``ValueSearchResult`` on each line. Sending parts keeps a long search from timing out, and ends
/// it when the command disconnects.
struct FindValueRequest: AdminRequest {
    let value: Data

    static let path = ["findValue", "_0"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 120 }
    var auditFields: AuditFields? { AuditFields(.read, ExposureAuditAction.findValue) }

    func answer(on node: NodeContext) async throws -> AdminStream.Body {
        guard let matcher = ValueMatcher(value.withUnsafeBytes { SecretBytes(copying: $0) }) else {
            throw CommandFailure("the value is empty; pipe it into the command, or type it at the prompt")
        }
        // The search is for emergencies, so it also runs without a quorum.
        let isCurrent = (try? await node.member.stateHandle.catchUpUnlessStalled()) != nil
        return { [store = node.store] stream in
            func send(_ part: ValueSearchResult) -> Bool {
                stream.send(Array(JSONText.line(part).utf8))
                return !stream.isEnded
            }
            if !isCurrent {
                let reason = "this node cannot confirm that it has them; run 'conclave status'"
                _ = send(ValueSearchResult(notSearched: [.init(subject: "the latest writes", reason: reason)]))
            }
            var scan = ValueScan(for: matcher, in: store, send: send)
            try scan.run()
        }
    }
}

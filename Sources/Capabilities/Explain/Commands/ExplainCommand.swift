package import ArgumentParser
internal import Audit
internal import AuditRecords
internal import CommandLine
internal import Operator

/// `conclave access explain`.
package struct ExplainCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Show whether a call would be allowed, what decides, and what would change the answer.",
        discussion: """
            The command decides as the cluster does for a real call, and changes nothing.

            Example:
              conclave access explain --principal app --action GetSecretValue --resource prod/shop/DB_PASSWORD
            """)
    @OptionGroup var options: AdminQueryOptions
    @Option(
        help:
            "Who would call: a person, the name or ARN of a user or a role, the ARN of a session in a role, or an account's root."
    )
    var principal: String?
    @Option(
        help:
            "The action, in any case: GetSecretValue, get-secret-value or secretsmanager:GetSecretValue. SignIn: a person and a role."
    )
    var action: String?
    @Option(help: "The resource: the name of a secret, KMS key, alias or function, any ARN, or '*'.")
    var resource: String?

    @Flag(
        help:
            "Explain the five newest refusals of the audit trail instead; --principal, --action and --resource narrow them down."
    )
    var lastDenied = false

    @Option(help: "Explain the refusal of this request, from the audit trail.")
    var requestId: String?
    @Option(
        name: .customLong("context"),
        help: ArgumentHelp(
            "A condition key of the call: aws:SourceIp=10.1.2.3. Overrides a known value. Repeatable.",
            valueName: "key=value"))
    var facts: [String] = []

    package init() {}

    package func run() async throws {
        if lastDenied || requestId != nil { return try await explainRefusals() }
        guard let principal, let action, let resource else {
            throw ValidationError("Give --principal, --action and --resource, or --last-denied.")
        }
        let query = ExplainAccess(
            principal: principal, action: action, resource: resource, context: try Self.context(facts))
        let transport = try options.connect()
        let answer = try await transport.send(query)
        FileHandles.print(
            options.format == .json ? JSONText.line(answer) : LineWrapping.wrap(AccessReport(answer).text))
        if options.format == .text { transport.printNotes(after: answer.changes.map(\.sentence)) }
    }

    private func explainRefusals() async throws {
        let context = try Self.context(facts)
        let transport = try options.connect()
        let search = SearchAuditRecords(
            principal: principal, secret: resource, action: action, outcome: AuditOutcome.denied.rawValue,
            requestId: requestId)
        var reader = try await TrailReader(transport, command: "explain")
        var refusals = [PastRefusal]()
        for record in try await reader.newestRecords(requestId == nil ? 5 : 1, of: search) {
            refusals += try await PastRefusal.all(in: record, using: transport, context: context)
        }
        let text =
            refusals.isEmpty
            ? "The audit trail has no such refusal.\n" : refusals.map(\.text).joined(separator: "\n")
        FileHandles.print(options.format == .json ? JSONText.line(["refusals": refusals]) : LineWrapping.wrap(text))
        if options.format == .text { transport.printNotes(after: [text]) }
        try reader.throwIfIncomplete()
    }

    private static func context(_ pairs: [String]) throws(CommandFailure) -> [String: [String]] {
        var context: [String: [String]] = [:]
        for pair in pairs {
            guard let separator = pair.firstIndex(of: "="), separator != pair.startIndex else {
                throw CommandFailure("'\(pair)' is not a condition key with a value, like aws:SourceIp=10.1.2.3")
            }
            context[String(pair[..<separator]), default: []].append(String(pair[pair.index(after: separator)...]))
        }
        return context
    }
}

/// Formats the answer to an ``AccessQuery`` as text for the terminal.
struct AccessReport {
    private let answer: AccessAnswer

    init(_ answer: AccessAnswer) { self.answer = answer }

    var text: String {
        var text = """
            \(answer.allowed ? "ALLOWED" : "REFUSED")
              who   \(answer.principal.asOneLine)
              what  \(answer.action.asOneLine)
              on    \(answer.resource.asOneLine)

            \(answer.reason.asOneLine)

            """
        for note in answer.notes { text += note.asOneLine + "\n" }
        if !answer.changes.isEmpty {
            text += "\nWhat would change the answer:\n" + answer.changes.map { "- \($0.sentence.asOneLine)\n" }.joined()
        }
        if let key = answer.missingContext.first?.asOneLine {
            let keys = answer.missingContext.joined(separator: ", ").asOneLine
            text +=
                "\nPolicies also ask for \(keys), which only a real call has. Say what it would be: --context \(key)=VALUE\n"
        }
        return text
    }
}

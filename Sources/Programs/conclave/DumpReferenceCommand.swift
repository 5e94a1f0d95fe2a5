internal import API
internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import EntryPoint
internal import Operator

/// Prints the declarations that Tests/Checks/reference.py and the tests cannot get from the help or from a node's metrics.
struct DumpReferenceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dump-reference", abstract: "Print the data for the manual's reference pages, as JSON.",
        discussion: "The format may change in any release.\n\nExample:\n  conclave dump-reference",
        shouldDisplay: false)

    private struct Action: Encodable {
        let name: String
        let topic: String
        let summary: String
    }

    private struct Code: Encodable {
        let name: String
        let topic: String
        let entry: FindingEntry
    }

    private struct Reference: Encodable {
        let actions: [Action]
        /// The API's operations, as `service:Name`. Every audit record is named after one of these or of `actions`.
        let operations: [String]
        let findings: [Code]
        let limits: [LimitSection]
        let intents = CommandIntent.all
    }

    func run() {
        let actions = Conclave.auditActions.map {
            Action(name: $0.rawValue, topic: type(of: $0).topic, summary: $0.summary)
        }
        let operations = Conclave.services.flatMap { service in
            service.operations.map { "\(service.name):\($0.name)" }
        }
        let findings = Conclave.findingCodes.map { Code(name: $0.rawValue, topic: type(of: $0).topic, entry: $0.entry) }
        let limits = Conclave.limits + CommandLimits.sections
        let reference = Reference(actions: actions, operations: operations, findings: findings, limits: limits)
        FileHandles.print(JSONText.line(reference))
    }
}

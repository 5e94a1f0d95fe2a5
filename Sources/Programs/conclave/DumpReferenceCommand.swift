internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import EntryPoint
internal import Operator

/// Prints the declarations that Tests/Checks/reference.py cannot get from the help or from a node's metrics.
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
        let findings: [Code]
        let limits: [LimitSection]
        let intents = CommandIntent.all
    }

    func run() {
        let actions = Conclave.auditActions.map {
            Action(name: $0.rawValue, topic: type(of: $0).topic, summary: $0.summary)
        }
        let findings = Conclave.findingCodes.map { Code(name: $0.rawValue, topic: type(of: $0).topic, entry: $0.entry) }
        let limits = Conclave.limits + CommandLimits.sections
        FileHandles.print(JSONText.line(Reference(actions: actions, findings: findings, limits: limits)))
    }
}

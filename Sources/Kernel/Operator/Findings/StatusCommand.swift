internal import API
package import ArgumentParser
internal import CommandLine
internal import Node
internal import State
internal import Telemetry

/// `conclave status`.
package struct StatusCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show what needs attention, worst first, and how to fix it.",
        discussion: """
            Exit status 0: nothing is wrong, though there may be advice. 1: something is wrong. 3: no node answers, or it refuses you.

            Example:
              conclave status --data-dir /var/lib/conclave
            """)

    @OptionGroup var options: LookOptions

    package init() {}

    package func run() async throws {
        let lookout: Lookout
        do {
            lookout = try options.connect()
        } catch let mistake as CommandFailure {
            // Its usual exit status, 1, would say that the cluster has a fault.
            throw ValidationError(mistake.description)
        }
        let report = try await ask(lookout)
        if options.format == .json { FileHandles.print(JSONText.line(report)) } else { FileHandles.print(coloured: report.text) }
        if report.needsAttention { throw ExitCode(1) }
    }

    private func ask(_ lookout: Lookout) async throws -> StatusReport {
        do {
            var report = try await lookout.ask(GetStatus())
            if report.findings.contains(where: { AWSCommand.lacksEndpoint($0.advice) }), let endpoint = lookout.endpoint() {
                report.fillIn(endpoint: endpoint)
            }
            return report
        } catch {
            FileHandles.say("Error: \(error)")
            throw ExitCode(3)
        }
    }
}

internal import API
internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Node
internal import State
internal import Telemetry

/// `conclave status`: prints the cluster's findings, most severe first.
package struct StatusCommand<Main: Program>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "status", abstract: "Show what needs attention, worst first, and how to fix it.",
            discussion: """
                Exit status 0: nothing is wrong, though there may be advice. 1: something is wrong. 3: no node answers, or it refuses you.

                Example:
                  conclave status --data-dir /var/lib/conclave
                """)
    }

    @OptionGroup var options: AdminQueryOptions

    package init() {}

    package func run() async throws {
        let transport: QueryTransport
        do {
            transport = try options.connect()
        } catch let usageError as CommandFailure {
            // A `CommandFailure` would exit with status 1, which this command uses to report a fault in the cluster.
            throw ValidationError(usageError.description)
        }
        let report = try await fetchReport(transport)
        if options.format == .json {
            FileHandles.print(JSONText.line(report))
        } else {
            FileHandles.print(coloured: report.text(catalog: FindingCatalog(Main.findingCodes)))
            transport.printNotes(after: report.findings.map(\.advice))
        }
        if report.needsAttention { throw ExitCode(1) }
    }

    private func fetchReport(_ transport: QueryTransport) async throws -> StatusReport {
        do {
            return try await transport.send(GetStatus())
        } catch {
            FileHandles.printError(error)
            throw ExitCode(3)
        }
    }
}

internal import AWSClient
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import Operator
internal import Standby

/// `conclave region standby check`: prints the ``StandbyReport``s.
struct StandbyCheckCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Show what a takeover by the standby would lose now, and how to fix it.",
        discussion: """
            Run it in either region. Exit status 0: the standby is ready. 1: it is not. 3: no node answers, or it refuses you.

            Warnings about certificates, receivers, policies and KMS data do not change the exit status.

            Example:
              conclave region standby check --data-dir /var/lib/conclave
            """)

    @Argument(help: "The other region. (default: all that have a rule)")
    var region: String?

    @OptionGroup var options: AdminQueryOptions

    func run() async throws {
        // Exit status 1 means that the standby is not ready, so failures have others.
        let transport: QueryTransport
        do { transport = try options.connect() } catch let usageError as CommandFailure {
            throw ValidationError(usageError.description)
        }
        let answer = try await fetchAnswer(transport)
        let reports = answer.reports.filter { $0.isUnused != true }
        if options.format == .json {
            FileHandles.print(JSONText.line(answer))
        } else if reports.isEmpty {
            FileHandles.print(
                "No region is paired with this one. 'conclave region token create --help' says how to begin.\n")
        } else {
            for (index, report) in reports.enumerated() {
                FileHandles.print(coloured: "\(index == 0 ? "" : "\n")\(report.text)")
            }
            transport.printNotes(after: reports.flatMap { $0.items + $0.warnings }.map(\.advice))
        }
        guard !reports.isEmpty, reports.allSatisfy(\.isReady) else { throw ExitCode(1) }
    }

    private func fetchAnswer(_ transport: QueryTransport) async throws -> CheckStandby.Answer {
        do {
            var answer = try await transport.send(CheckStandby(region: region?.trimmed, refresh: true))
            if case .adminSocket(let node) = transport {
                for index in answer.reports.indices { answer.reports[index].fillIn(dataDirectory: node.directory.path) }
            }
            return answer
        } catch {
            FileHandles.printError(error)
            throw ExitCode(3)
        }
    }
}

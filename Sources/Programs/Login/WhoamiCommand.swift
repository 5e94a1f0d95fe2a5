internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import NIOCore

/// `conclave whoami`: shows the identity and the cluster that other commands would use, and why.
package struct WhoamiCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "whoami", abstract: "Show your identity, the cluster, and where each setting comes from.",
        discussion: """
            Needs no permission. A person who has signed in also sees their teams and grants. \
            If the cluster does not confirm the identity, the command still shows the settings, and exits with 1.

            Example:
              conclave whoami --profile staging
            """)

    private struct Report: Encodable {
        var arn: String?
        var account: String?
        let region: String
        /// The nodes of each service, by signing name.
        let endpoints: [String: [String]]
        let settings: [ResolvedSetting]
        var access: OwnAccessReport?
    }

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    @OptionGroup(title: "The cluster, and who calls it (default: the AWS_... variables)") var identity: IdentityOptions

    package init() {}

    package func run() async throws {
        let source = try identity.settingsSource()
        let settings = try ClientSettings(source)
        let endpoints = AWSService.allCases.filter(settings.hasEndpoint).map {
            ($0.rawValue, settings.endpoints(for: $0.rawValue).map(\.url))
        }
        var report = Report(
            region: settings.region, endpoints: Dictionary(uniqueKeysWithValues: endpoints),
            settings: try source.explain(settings))
        let client = APIClient(settings, retryPolicy: .interactive)
        // The settings matter most when the call fails.
        defer {
            FileHandles.print(
                format == .json
                    ? JSONText.line(report) : Self.text(report, at: client.currentEndpoint(for: "secretsmanager")))
        }
        let arn = try await client.callerARN(as: String.self)
        report.arn = arn
        report.account = ARN(arn)?.account
        guard ARN(arn)?.resourcePath[0] == "assumed-role" else { return }
        do { report.access = try await OwnAccessReport(asking: client) } catch {
            FileHandles.printToStandardError("Warning: cannot show your teams and grants: \(error)")
        }
    }

    private static func text(_ report: Report, at endpoint: APIEndpoint) -> String {
        let rows = report.settings.map { [$0.name, $0.value.asOneLine, $0.origin.asOneLine] }
        return "Identity: \(report.arn?.asOneLine ?? "unknown")\nCluster:  \(endpoint.url) in \(report.region)\n"
            + (report.access?.text ?? "") + "\n"
            + TextTable.text(["SETTING", "VALUE", "FROM"], rows)
    }
}

internal import AWSClient
package import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import HTTPClient
internal import NIOCore
internal import TLS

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
        var warnings: [String] = []
        func finish(failure: CommandFailure? = nil) throws {
            let text = Self.text(report, at: client.currentEndpoint(for: "secretsmanager"))
            try CommandReport(report, verbatim: ColouredText(text), warnings: warnings, failure: failure).print(
                as: format)
        }
        let arn: String
        do { arn = try await client.callerARN(as: String.self) } catch {
            // The settings matter most when the call fails.
            return try finish(failure: CommandFailure("\(error)"))
        }
        report.arn = arn
        report.account = ARN(arn)?.account
        if !settings.tokenCAs.isEmpty, let warning = await Self.missingCAWarning(client) { warnings.append(warning) }
        if ARN(arn)?.resourcePath[0] == "assumed-role" {
            do { report.access = try await OwnAccessReport(asking: client) } catch {
                warnings.append("cannot show your teams and grants: \(error)")
            }
        }
        try finish()
    }

    /// Returns a warning if the cluster has a CA that the application token lacks: its next one, or a standby's.
    private static func missingCAWarning(_ client: APIClient) async -> String? {
        let name = AppToken.origin
        let knownKeys = Set(client.settings.tokenCAs.map(\.publicKeySHA256))
        do {
            let offered = try await client.currentEndpoint(for: "sts").offeredCAs(
                context: client.settings.tls().context())
            let missing = offered.filter { !knownKeys.contains($0.publicKeySHA256) }
            guard !missing.isEmpty else { return nil }
            let names = Set(missing.map { "'\(($0.commonName ?? $0.sha256.hex).asOneLine)'" }).sorted()
            return "\(name) lacks the cluster's CA \(names.joined(separator: " and ")), so it may stop working at "
                + "a CA rotation or a failover. Create a new token with 'conclave access key create'."
        } catch { return "cannot compare the CAs of \(name) with the cluster's: \(error)" }
    }

    private static func text(_ report: Report, at endpoint: APIEndpoint) -> String {
        let rows = report.settings.map { [$0.name, $0.value.asOneLine, $0.origin.asOneLine] }
        return "Identity: \(report.arn?.asOneLine ?? "unknown")\nCluster:  \(endpoint.url) in \(report.region)\n"
            + (report.access?.text ?? "") + "\n"
            + TextTable.text(["SETTING", "VALUE", "FROM"], rows)
    }
}

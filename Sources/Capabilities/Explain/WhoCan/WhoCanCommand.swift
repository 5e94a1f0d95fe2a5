package import ArgumentParser
internal import Audit
internal import AuditTrail
internal import CommandLine
internal import Operator

/// `conclave access who-can`.
package struct WhoCanCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "who-can", abstract: "List who can read or change a secret, and by which statement.",
        discussion: """
            The command decides as the cluster does for real calls. A right that depends on the call's address, time or session is shown with \
            "only if". All such lines must hold. They are not compared with each other or with the clock, so \
            an expired statement is listed too. Session policies are not evaluated.

            For a folder like prod/, a period or CSV, it lists who can read now, the people last seen in their teams, and the \
            period's changes of grants. It exits with status 2 if some of that may be missing.

            Example:
              conclave access who-can prod/payments/db
            """)
    @OptionGroup var options: QueryTargetOptions
    @Option(help: "Output: text, json or csv.")
    var format = ReportFormat.text
    @Argument(help: "The name or ARN of a secret, a folder, or a pattern. For parameters, begin with ssm:.")
    var secret: [String]
    @OptionGroup var period: PeriodOptions

    package init() {}

    package func run() async throws {
        let bounds = try period.bounds()
        let transport = try options.connect()
        var patterns: [String] = []
        for text in secret { patterns.append(await pattern(for: text, transport)) }
        guard
            patterns.count > 1 || patterns.contains(where: TextPattern.hasWildcard) || period.isGiven
                || format == .csv
        else { return try await showAccess(to: patterns[0], transport) }
        let report = try await FolderReport(of: patterns, since: bounds.since, until: bounds.until, transport)
        switch format {
        case .text: FileHandles.print(report.text)
        case .json: FileHandles.print(JSONText.line(report))
        case .csv:
            FileHandles.printToStandardError("Changes \(report.period).")
            FileHandles.print(report.csv)
        }
        guard report.isComplete else { throw ExitCode(2) }
    }

    /// A secret's name can end in a slash too, and takes precedence over the folder.
    private func pattern(for text: String, _ transport: QueryTransport) async -> String {
        let selection = NameSelection(text)
        guard selection.patternText != text, !selection.isForParameters,
            (try? await transport.send(ListSecretAccess(secret: text))) != nil
        else { return selection.patternText }
        RawSetting(text: text, origin: "SECRET").warn("is a secret's name; for the folder, write '\(text)*'")
        return text
    }

    private func showAccess(to secret: String, _ transport: QueryTransport) async throws {
        var result = try await transport.send(ListSecretAccess(secret: secret))
        while let token = result.nextToken {
            let page = try await transport.send(ListSecretAccess(secret: secret, nextToken: token))
            guard page.secret == result.secret else {
                throw CommandFailure("the secret was replaced meanwhile; run the command again")
            }
            result.principals += page.principals
            result.nextToken = page.nextToken
        }
        FileHandles.print(format == .json ? JSONText.line(result) : LineWrapping.wrap(result.text))
    }
}

extension SecretAccess {
    /// Formats a table, followed by each principal's reasons.
    fileprivate var text: String {
        let rows = principals.map {
            [$0.principal, $0.grantee ?? $0.type.rawValue, $0.read.rawValue, $0.change.rawValue]
        }
        let parts = [
            ([secret] + notes).map { $0.asOneLine + "\n" }.joined(),
            TextTable.text(["PRINCIPAL", "TYPE", "READ", "CHANGE"], rows),
        ]
        return (parts + principals.map { $0.text }).joined(separator: "\n")
    }
}

extension SecretAccess.Entry {
    fileprivate var text: String {
        lines.map { line in
            let indent = String(line.prefix { $0 == " " })
            return LineWrapping.wrap(String(line.dropFirst(indent.count)).asOneLine, after: indent) + "\n"
        }.joined()
    }

    private var lines: [String] {
        var lines = [type == .public ? "* (every other account of the cluster)" : principal]
        for grant in grants {
            let actions = grant.actions.map { $0.split(separator: ":").last ?? "" }.joined(separator: ", ")
            lines.append(grant.access == .read ? "  can read" : "  can change: \(actions)")
            lines +=
                (type == .root ? ["    as the root of the account"] : [])
                + grant.statements.map { "    by \($0.place)" }
            lines += grant.onlyIf.map { "    only if \($0)" }
        }
        guard let assumedBy else { return lines }
        lines += assumedBy.flatMap { ["  can be assumed by \($0.principal)"] + $0.onlyIf.map { "    only if \($0)" } }
        if assumedByIsTruncated == true {
            return lines + ["  others may be able to assume it too: see its trust policy"]
        }
        return lines + (assumedBy.isEmpty ? ["  nobody can assume it now"] : [])
    }
}

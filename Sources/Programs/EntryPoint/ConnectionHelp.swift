internal import AWSClient
package import ArgumentParser

/// `conclave help connection`: explains the connection options once, so that other commands' help can refer to it.
///
/// The options are removed from the rendered help. Declaring them hidden would also remove them from shell completion.
package struct ConnectionHelp: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "connection", abstract: "Explain the options that choose the cluster and your identity.",
        usage: usage,
        discussion: """
            Every command that calls the API takes these options. Usually you need none, or only --profile: the settings also come \
            from your AWS profile and from AWS's variables, such as AWS_PROFILE, AWS_ENDPOINT_URL, AWS_REGION and AWS_CA_BUNDLE. \
            An option overrides both. The command 'whoami' shows which settings apply, and where each comes from.

            Without --profile or --job-token, CONCLAVE_APP_TOKEN supplies an application's key, endpoints, region and \
            CAs, and AWS's variables and profiles are ignored. 'conclave access key create' prints such a token. \
            CONCLAVE_APP_TOKEN_FILE names a file with the token instead.

            Without --profile, CONCLAVE_PROFILE selects a profile for conclave alone. If nothing names an endpoint, the \
            profile 'conclave' applies, which 'conclave login URL' writes. Both ignore AWS's variables for credentials, \
            region, endpoints and CA.

            Each service takes the first of these endpoints: its own variable, such as AWS_ENDPOINT_URL_STS; \
            AWS_ENDPOINT_URL; the profile's services section; the profile's endpoint_url. The endpoint of Secrets \
            Manager is the cluster, and is required. An endpoint from AWS's settings gets values and changes only if it is Conclave.

            Credentials come from the first of these: AWS_ACCESS_KEY_ID; role_arn with source_profile; a web \
            identity token; a key in ~/.aws/credentials; a sign-in; credential_process; a key in ~/.aws/config; \
            AWS_CONTAINER_CREDENTIALS_FULL_URI.
            """)

    private static let placeholder = "[<connection options>]"
    private static let usage = "conclave <command> \(placeholder)"
    private static let reference = """
        CONNECTION OPTIONS:
          --profile, --endpoint-url and more: see 'conclave help connection'.
        """

    @OptionGroup(title: "Connection options") var options: IdentityOptions

    package init() {}

    /// Replaces the connection options in a command's help or usage error by a reference to this topic. A command that
    /// has only some of these names, such as `serve` with its own `--config`, keeps them.
    static func shortening(_ text: String, for arguments: [String]) -> String {
        guard !arguments.contains("--help-hidden"), !text.contains(usage), text.contains("\n") else { return text }
        let labels = entries(of: helpMessage()[...]).compactMap(label)
        let shortened = text.split(separator: "\n", omittingEmptySubsequences: false)
            .map { shorteningUsage($0, labels) }.joined(separator: "\n")
        guard labels.allSatisfy(entries(of: text[...]).compactMap(label).contains) else { return shortened }

        let sections = shortened.split(separator: "\n\n", omittingEmptySubsequences: false).compactMap { section in
            let all = entries(of: section)
            let kept = all.filter { !labels.contains(label(of: $0) ?? "") }
            let isOnlyHeading = kept.count == 1 && all.count > 1
            return isOnlyHeading ? nil : kept.joined(separator: "\n  -")
        }
        return sections.joined(separator: "\n\n").replacing(
            "\n\nOPTIONS:\n", with: "\n\n\(reference)\n\nOPTIONS:\n", maxReplacements: 1)
    }

    private static func shorteningUsage(_ line: Substring, _ labels: [String]) -> String {
        let items = labels.map { " [\($0)]" }
        guard line.hasPrefix("USAGE: ") || line.hasPrefix("Usage: "), let first = items.first,
            items.allSatisfy({ line.contains($0) })
        else { return String(line) }
        return items.reduce(String(line)) { $0.replacing($1, with: $1 == first ? " " + placeholder : "") }
    }

    /// Splits help before each option. Every piece but the first has lost its indentation and its first dash.
    private static func entries(of text: Substring) -> [Substring] {
        text.split(separator: "\n  -", omittingEmptySubsequences: false)
    }

    /// Returns the `--name` or `--name <value>` that starts an entry; nil for other text and for `--version`.
    private static func label(of entry: Substring) -> String? {
        let words = entry.split(maxSplits: 2, whereSeparator: \.isWhitespace)
        guard entry.hasPrefix("-"), words.count > 1, words[0] != "-version" else { return nil }
        return words[1].hasPrefix("<") ? "-\(words[0]) \(words[1])" : "-\(words[0])"
    }
}

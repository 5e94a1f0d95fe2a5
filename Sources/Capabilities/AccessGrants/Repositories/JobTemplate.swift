internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import IAM
internal import Identities

/// The YAML of a CI job that uses a grant to its repository.
struct JobTemplate {
    private static let caFileName = "conclave-ca.pem"

    let role: RepositoryRole
    let pattern: SecretPattern

    private var trust: RepositoryTrust { role.trust }
    private var settings: ClientSettings { role.client.settings }

    /// Where the job's CA file comes from; nil if the system's CAs suffice.
    private var caSource: String? {
        settings.caFile?.asOneLine ?? (settings.tokenCAs.isEmpty ? nil : "the output of 'conclave cluster authority'")
    }

    var yaml: String {
        (trust.platform == .github ? gitHubLines : gitLabLines).compactMap(\.self).map { $0 + "\n" }.joined()
    }

    var instructions: String {
        let file = trust.platform == .github ? ".github/workflows/deploy.yml" : ".gitlab-ci.yml"
        let caStep = caSource.map { "Commit \($0) as \(Self.caFileName).\n" } ?? ""
        return """
            The job below reads only this grant. With a .conclave.yaml, select secrets and names as on a laptop instead:
              --project-file .conclave.yaml --environment NAME
            \(caStep)Put this into \(file), for a runner that has conclave and reaches the cluster:
            """
    }

    private var gitHubLines: [String?] {
        // These characters are operators in GitHub's branch filters.
        let filter = trust.branch?.unicodeScalars.map { "+!".unicodeScalars.contains($0) ? "\\\($0)" : "\($0)" }
            .joined()
        let head: [String?] = [
            "on:",
            filter.map { "  push:\n    branches: [\(Self.quoted($0))]" },
            "  workflow_dispatch:",
            "jobs:",
            "  deploy:",
            "    runs-on: self-hosted",
            trust.environment.map { "    environment: \(Self.quoted($0))" },
            "    permissions:",
            "      contents: read",
            "      id-token: write",
            "    steps:",
            "      - uses: actions/checkout@v5",
            "      - run: >-",
        ]
        return head + commandLines.map { "          " + $0 }
    }

    private var gitLabLines: [String?] {
        let rule = trust.branch.map { "$CI_COMMIT_BRANCH == \"\($0)\"" } ?? "$CI_COMMIT_REF_PROTECTED == \"true\""
        let head: [String?] = [
            "deploy:",
            "  stage: deploy",
            "  rules:",
            "    - if: \(Self.quoted(rule))",
            trust.environment.map { "  environment: \(Self.quoted($0))" },
            "  id_tokens:",
            "    \(EnvironmentVariables.idToken):",
            "      aud: \(Self.quoted(JobToken.audience(account: role.account)))",
            "  script:",
            "    - >-",
        ]
        return head + commandLines.map { "      " + $0 }
    }

    /// The lines of a folded YAML scalar. The settings are flags, since AWS's variables belong to the job's other
    /// tools, and GitLab lets a project's variables override a job's.
    private var commandLines: [String] {
        let checkout = trust.platform == .github ? "$GITHUB_WORKSPACE" : "$CI_PROJECT_DIR"
        let endpoints = settings.endpoints(for: "secretsmanager").map(\.url).joined(separator: ",")
        let selection =
            if pattern.name == pattern.prefix {
                "--env \("VALUE=\(pattern.text)".asShellWord)"
            } else if pattern.name == pattern.prefix + "*", pattern.prefix.hasSuffix("/") {
                "--prefix \(String(pattern.text.dropLast()).asShellWord)"
            } else {
                "--prefix FOLDER/"
            }
        let lines: [String?] = [
            "conclave run --job-token",
            "--endpoint-url \(endpoints.asShellWord) --region \(settings.region.asShellWord)",
            caSource.map { _ in "--ca-bundle \"\(checkout)/\(Self.caFileName)\"" },
            "--role-arn \(role.arn.asShellWord)",
            "--mask \(selection) -- ./deploy.sh",
        ]
        return lines.compactMap(\.self)
    }

    private static func quoted(_ text: String) -> String {
        "'" + text.unicodeScalars.map { $0 == "'" ? "''" : String($0) }.joined() + "'"
    }
}

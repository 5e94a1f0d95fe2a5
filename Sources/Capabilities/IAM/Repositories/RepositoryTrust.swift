package import CommandLine
internal import Crypto
package import JSON
internal import Policies

/// The CI jobs of a repository that share one role. The role's name and trust policy are derived from this value, and
/// nothing else is stored.
package struct RepositoryTrust: Hashable, Sendable {
    package enum Platform: String, CaseIterable {
        case github, gitlab

        var displayName: String { self == .github ? "GitHub" : "GitLab" }
        var publicIssuer: String { self == .github ? "token.actions.githubusercontent.com" : "gitlab.com" }
    }

    /// The `Kind` in ListAccessGrants.
    package static let kind = "repository"
    private static let nameByteCountMax = 255

    package let platform: Platform
    /// An ``Policies/Issuer/name``.
    package let issuer: String
    /// In lower case, since both platforms ignore its case.
    package let repository: String
    /// At least one of `branch` and `environment` is set.
    package let branch: String?
    package let environment: String?
    package var repositoryID: String?

    /// - Parameter issuerURL: Nil for github.com or gitlab.com.
    package init(
        _ platform: Platform, repository: String, branch: String?, environment: String?, repositoryID: String?,
        issuerURL: String?
    ) throws(CommandFailure) {
        guard let issuer = Issuer(url: issuerURL ?? "https://\(platform.publicIssuer)") else {
            throw CommandFailure("the issuer is not a URL like https://gitlab.example.org")
        }
        try Self.check(repository: repository, on: platform)
        guard branch != nil || environment != nil else {
            throw CommandFailure("a grant to a repository needs a branch, an environment, or both")
        }
        try Self.check(branch, of: "branch", forbidding: " ~^:[")
        try Self.check(environment, of: "environment", forbidding: "")
        guard branch?.hasPrefix("refs/") != true else {
            throw CommandFailure("give the branch without refs/heads/; for tags, give only an environment")
        }
        if let repositoryID, UInt64(repositoryID).map(String.init) != repositoryID {
            throw CommandFailure("the repository's ID is a number, not '\(repositoryID.asOneLine)'")
        }
        self.platform = platform
        self.issuer = issuer.name
        self.repository = repository.lowercased()
        self.branch = branch
        self.environment = environment
        self.repositoryID = repositoryID
    }

    /// Reads a row of ListAccessGrants. Returns nil for other kinds of grants.
    package init?(row: JSONValue) {
        guard let platform = row["Platform"]?.text.flatMap(Platform.init) else { return nil }
        try? self.init(
            platform, repository: row["Name"]?.text ?? "", branch: row["Branch"]?.text,
            environment: row["Environment"]?.text, repositoryID: row["RepositoryId"]?.text,
            issuerURL: "https://\(row["Issuer"]?.text ?? "")")
    }

    private static func check(repository: String, on platform: Platform) throws(CommandFailure) {
        let segments = repository.split(separator: "/", omittingEmptySubsequences: false)
        guard platform == .github ? segments.count == 2 : segments.count >= 2, !segments.contains(""),
            !["github.com", "gitlab.com"].contains(segments[0]), !repository.hasSuffix(".git"),
            repository.utf8.count <= nameByteCountMax,
            repository.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_./".contains($0)) })
        else {
            throw CommandFailure(
                "'\(repository.asOneLine)' is not one repository; "
                    + "give its path, like acme/shop, without host, .git or wildcards")
        }
    }

    /// Refuses `$`, which starts a variable in policies and in both platforms' files, and the characters that GitLab's
    /// rules cannot quote.
    private static func check(_ name: String?, of kind: String, forbidding others: String) throws(CommandFailure) {
        guard let name else { return }
        let forbidden = name.unicodeScalars.first(where: (#"*?$"\"# + others).unicodeScalars.contains)
        guard forbidden == nil, (1...nameByteCountMax).contains(name.utf8.count), name == name.asOneLine.trimmed else {
            throw CommandFailure(
                "'\(name.asOneLine)' cannot be the \(kind) of a grant; give one exact name"
                    + (forbidden.map { ", without '\($0)'" } ?? " of up to \(nameByteCountMax) bytes"))
        }
    }

    package var issuerURL: String { "https://\(issuer)" }
    package var isSelfHosted: Bool { issuer != platform.publicIssuer }

    /// At most IAM's 64 characters. The digest tells apart what the readable part and IAM's case folding do not. It
    /// omits the ID, so that pinning keeps the role's ARN.
    package var roleName: String {
        let names = [platform.rawValue, repository, branch ?? "", environment ?? ""]
        let identity = (names + [issuer]).joined(separator: "\n")
        let digest = SHA256.hash(identity.utf8.span.bytes).hex.prefix(12)
        return "\(Self.readableName(of: names))-\(digest)"
    }

    /// What the ``roleName`` starts with for every branch and environment of the repository.
    package var roleNamePrefix: String { Self.readableName(of: [platform.rawValue, repository]) }

    private static func readableName(of names: [String]) -> String {
        let words = names.joined(separator: "-").unicodeScalars.split {
            !$0.isASCII || !$0.properties.isAlphabetic && !$0.properties.isASCIIHexDigit
        }
        return String(words.map { String($0) }.joined(separator: "-").prefix(51))
    }

    package var label: String {
        let terms = [
            platform.displayName + (isSelfHosted ? " at \(issuer)" : ""), branch.map { "branch \($0)" },
            environment.map { "environment \($0)" },
        ]
        return "\(repository) (\(terms.compactMap(\.self).joined(separator: ", ")))"
    }

    /// How the trust may be wider than its author expects.
    package var warnings: [String] {
        var warnings: [String] = []
        if repositoryID == nil {
            let source =
                platform == .github ? "gh api repos/\(repository) --jq .id" : "the project's Settings > General"
            warnings.append(
                "if \(repository) is renamed or deleted, whoever takes its name gets its grants. "
                    + "Run 'conclave access grant' with --repository-id (see: \(source)).")
        }
        if branch == nil, let environment {
            warnings.append(
                "a job on any \(platform == .gitlab ? "protected " : "")branch or tag of \(repository) can name the "
                    + "environment \(environment), unless you restrict that at \(platform.displayName).")
        }
        return warnings
    }
}

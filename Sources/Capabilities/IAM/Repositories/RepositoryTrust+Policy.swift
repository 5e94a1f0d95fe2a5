internal import AWSClient
internal import Access
internal import Encodings
internal import Identities
internal import JSON
internal import Policies

extension RepositoryTrust.Platform {
    fileprivate var repositoryClaim: String { self == .github ? "repository" : "project_path" }
    fileprivate var idClaim: String { self == .github ? "repository_id" : "project_id" }
    fileprivate var eventClaim: String { self == .github ? "event_name" : "pipeline_source" }
    fileprivate var branchPrefix: String { self == .github ? "refs/heads/" : "" }

    /// The events that only somebody who may write to the repository can cause. Others run for outsiders with a trusted
    /// `ref`: GitHub's `pull_request_target` and `workflow_run`, or the pipeline of a fork's merge request and its
    /// children.
    package var events: [String] {
        self == .github ? ["push", "workflow_dispatch", "schedule", "release"] : ["push", "web", "schedule", "api"]
    }
}

/// The trust policy. A role is recognized by this exact text and its name, so both are stored formats.
extension RepositoryTrust {
    private typealias ClaimValues = [(claim: String, values: [String])]

    /// Returns nil unless the role is exactly what a grant to a repository creates.
    package init?(roleName: String, trustPolicy text: String, partition: String, account: String) {
        guard let platform = Platform.allCases.first(where: { roleName.hasPrefix($0.rawValue) }),
            let statement = (try? JSONReader.read(text.utf8.span.bytes))?["Statement"],
            let provider = statement["Principal"]?["Federated"]?.text, let issuer = Issuer(provider: provider)?.name
        else { return nil }
        func value(_ claim: String, _ comparison: String = "StringEquals") -> String? {
            statement["Condition"]?[comparison]?.list("\(issuer):\(claim)").first?.text
        }
        let branch = value("ref").map { String($0.unicodeScalars.dropFirst(platform.branchPrefix.count)) }
        try? self.init(
            platform, repository: value(platform.repositoryClaim, "StringEqualsIgnoreCase") ?? "", branch: branch,
            environment: value("environment"), repositoryID: value(platform.idClaim), issuerURL: "https://\(issuer)")
        guard self.roleName == roleName, policy(partition: partition, account: account) == text else { return nil }
    }

    /// Gives the token's environment the grant's spelling if only the case of ASCII letters differs. GitHub treats such
    /// names as one environment, and GitLab does not.
    func normalize(_ claims: Claims) -> Claims {
        guard platform == .github, let environment, case .single(let claimed) = claims["environment"],
            claimed.asciiLowercased.utf8.elementsEqual(environment.asciiLowercased.utf8)
        else { return claims }
        var normalized = claims
        normalized["environment"] = .single(environment)
        return normalized
    }

    package func providerARN(partition: String, account: String) -> String {
        "arn:\(partition):iam::\(account):oidc-provider/\(issuer)"
    }

    package func policy(partition: String, account: String) -> String {
        let text = JSONWriter.text { json in
            json.member("Version", "2012-10-17")
            json.object("Statement") { json in
                json.member("Effect", "Allow")
                json.member("Principal", ["Federated": providerARN(partition: partition, account: account)])
                json.member("Action", "sts:AssumeRoleWithWebIdentity")
                json.object("Condition") { writeConditions(account: account, to: &$0) }
            }
        }
        // IAM accepts only Latin-1 in a document.
        return text.unicodeScalars.map { $0.isASCII ? String($0) : JSONEscape.byNumber($0) }.joined()
    }

    /// Never tests `sub`, which has several forms and hides the event. The environment is compared exactly, since
    /// IAM's case folding would let the unprotected `productıon` pass for `production`; see ``normalize(_:)``.
    private func writeConditions(account: String, to json: inout JSONWriter) {
        var exact: ClaimValues = [("aud", [JobToken.audience(account: account)])]
        if let repositoryID { exact.append((platform.idClaim, [repositoryID])) }
        exact.append((platform.eventClaim, platform.events))
        if let branch { exact.append(("ref", [platform.branchPrefix + branch])) }
        // GitLab's `ref` is the same for a branch and a tag of one name.
        if platform == .gitlab { exact.append(branch == nil ? ("ref_protected", ["true"]) : ("ref_type", ["branch"])) }
        if let environment { exact.append(("environment", [environment])) }
        write("StringEqualsIgnoreCase", [(platform.repositoryClaim, [repository])], to: &json)
        write("StringEquals", exact, to: &json)
        if platform == .github, branch == nil {
            write("StringLike", [("ref", ["refs/heads/*", "refs/tags/*"])], to: &json)
        }
    }

    private func write(_ comparison: StaticString, _ claims: ClaimValues, to json: inout JSONWriter) {
        json.object(comparison) { json in
            for (claim, values) in claims {
                json.name("\(issuer):\(claim)")
                JSONValue.array(values.map(JSONValue.string)).write(to: &json)
            }
        }
    }
}

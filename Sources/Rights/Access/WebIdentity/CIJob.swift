/// The CI job to which a verified token was issued. Only the audit trail uses it; it decides no access.
package struct CIJob: Hashable, Sendable {
    /// Bounds what a job adds to its session token and to each audit record.
    private static let claimByteCountMax = 255

    package let repository: String
    /// The ID of GitHub's workflow run, or of GitLab's pipeline.
    package let run: String
    /// The user who started the run.
    package let actor: String?
}

extension CIJob {
    /// Returns nil unless the claims are like those of GitHub, Forgejo or GitLab.
    package init?(_ claims: Claims) {
        func text(_ name: String) -> String? {
            guard case .single(let text) = claims[name] else { return nil }
            return String(decoding: text.utf8.prefix(Self.claimByteCountMax), as: UTF8.self)
        }
        if let repository = text("repository"), let run = text("run_id") {
            self.init(repository: repository, run: run, actor: text("actor"))
        } else if let repository = text("project_path"), let run = text("pipeline_id") {
            self.init(repository: repository, run: run, actor: text("user_login"))
        } else {
            return nil
        }
    }
}

internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// Imports the versions that have no label in the source.
extension SecretImporter {
    /// A version written without a label would become current, so each carries this label until the next one takes it
    /// over.
    static let temporaryLabel = "IMPORTING"

    struct HistoryPlan {
        /// The versions that the cluster's secret does not have yet.
        let missingVersions: [ImportedSecret.Version]
        /// The version on which an interrupted run left the temporary label.
        let temporaryLabelVersionID: String?
    }

    /// - Returns: Nil if there is nothing to do.
    mutating func planHistory(of secret: ImportedSecret, _ name: String, isNew: Bool) async throws -> HistoryPlan? {
        // The first version of a secret becomes the current one, whatever its label.
        guard !secret.history.isEmpty, !secret.versions.isEmpty else { return nil }
        let existingVersions = isNew ? [] : try await cluster.versions(of: name).get()
        let labelledVersionID = existingVersions.first { $0.labels.contains(Self.temporaryLabel) }?.id
        let missing = secret.history.filter { version in !existingVersions.contains { $0.id == version.id } }
        return labelledVersionID == nil && missing.isEmpty
            ? nil : HistoryPlan(missingVersions: missing, temporaryLabelVersionID: labelledVersionID)
    }

    mutating func importHistory(_ plan: HistoryPlan, _ name: String) async throws {
        if isDryRun { return try await probeHistoryImport(label: Self.temporaryLabel, name) }
        var labelledVersionID = plan.temporaryLabelVersionID
        for version in plan.missingVersions {
            try await write(version, [Self.temporaryLabel], name)
            labelledVersionID = version.id
        }
        guard let labelledVersionID else { return }
        try await cluster.call("UpdateSecretVersionStage", isIdempotent: true) { json in
            json.member("SecretId", name)
            json.member("VersionStage", Self.temporaryLabel)
            json.member("RemoveFromVersionId", labelledVersionID)
        }.requireSuccess()
    }
}

extension APIClient {
    /// All versions of a secret, the oldest first.
    func versions(of secret: String) async throws(ClientFailure) -> Result<
        [(id: String, labels: [String])], InvalidValue
    > {
        var entries: [JSONValue] = []
        var token: String?
        repeat {
            let answer = try await call("ListSecretVersionIds") { json in
                json.member("SecretId", secret)
                json.member("IncludeDeprecated", true)
                if let token { json.member("NextToken", token) }
            }
            guard answer.status == 200 else {
                return .failure(
                    InvalidValue(
                        "has versions that \(currentEndpoint(for: "secretsmanager").url) does not list: \(answer.refusal)"
                    ))
            }
            entries += answer.json?.list("Versions") ?? []
            token = answer.json?["NextToken"]?.text
        } while token != nil
        func createdAt(_ version: JSONValue) -> Double {
            if case .number(let time)? = version["CreatedDate"] { Double(time.text) ?? 0 } else { 0 }
        }
        return .success(
            entries.sorted { createdAt($0) < createdAt($1) }.map {
                ($0["VersionId"]?.text ?? "", $0.list("VersionStages").compactMap(\.text))
            })
    }
}

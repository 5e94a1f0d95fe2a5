internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// Reads the secrets of an account in AWS, or in another cluster.
///
/// AWS's own bookkeeping is not imported: a rotation's AWSPENDING label, and tags that begin with `aws:`.
struct AWSSource: ImportSource {
    /// Small enough that a page fits into one response, however long descriptions and tags are.
    private static let pageSize: Int64 = 25

    private var client: APIClient
    private let includesHistory: Bool
    private var page: ArraySlice<JSONValue> = []
    private var pageToken: String?
    private var isLastPage = false

    init(_ client: APIClient, includesHistory: Bool) {
        self.client = client
        self.includesHistory = includesHistory
    }

    mutating func next() async throws(ClientFailure) -> ImportItem? {
        while page.isEmpty {
            if isLastPage { return nil }
            try await fetchNextPage()
        }
        let secret = page.removeFirst()
        guard let name = secret["Name"]?.text else {
            throw ClientFailure("\(client.settings.endpoint.url) lists a secret without a name")
        }
        let id = secret["ARN"]?.text ?? name
        var item = ImportItem(name: name, try await read(secret, id: id))
        if case .success = item.secret {
            item.protections = SourceProtections(
                keyID: secret["KmsKeyId"]?.text, policy: try await .init(of: id, using: client))
        }
        return item
    }

    private mutating func fetchNextPage() async throws(ClientFailure) {
        let token = pageToken
        let answer = try await client.call("ListSecrets") { json in
            json.member("MaxResults", Self.pageSize)
            if let token { json.member("NextToken", token) }
        }
        guard answer.status == 200, case .array(let secrets)? = answer.json?["SecretList"] else {
            throw ClientFailure("\(client.settings.endpoint.url) does not list its secrets: \(answer.refusal)")
        }
        page = secrets[...]
        pageToken = answer.json?["NextToken"]?.text
        isLastPage = pageToken == nil
    }

    private mutating func read(_ secret: JSONValue, id: String) async throws(ClientFailure) -> Result<
        ImportedSecret, InvalidValue
    > {
        var imported = ImportedSecret(
            description: secret["Description"]?.text, tags: Self.tags(secret["Tags"]), versions: [])
        var versions = Self.versions(secret["SecretVersionsToStages"])
        if includesHistory {
            switch try await client.versions(of: id) {
            case .success(let all): versions += all.filter(\.labels.isEmpty).suffix(ImportedSecret.historyMax)
            case .failure(let error): return .failure(error)
            }
        }
        for (version, labels) in versions {
            let answer = try await client.call("GetSecretValue") { json in
                json.member("SecretId", id)
                json.member("VersionId", version)
            }
            guard answer.status == 200, let value = answer.value else {
                return .failure(InvalidValue("cannot be read there: \(answer.refusal)"))
            }
            let importedVersion = ImportedSecret.Version(id: version, labels: labels, value: value)
            if labels.isEmpty {
                imported.history.append(importedVersion)
            } else {
                imported.versions.append(importedVersion)
            }
        }
        return .success(imported)
    }

    static func tags(_ json: JSONValue?) -> [(key: String, value: String)] {
        guard case .array(let tags)? = json else { return [] }
        return tags.compactMap { tag in
            guard let key = tag["Key"]?.text, !key.lowercased().hasPrefix("aws:") else { return nil }
            return (key: key, value: tag["Value"]?.text ?? "")
        }
    }

    private static func versions(_ json: JSONValue?) -> [(id: String, labels: [String])] {
        guard case .object(let members)? = json else { return [] }
        return members.compactMap { member in
            guard case .array(let labels) = member.value else { return nil }
            let importedLabels = labels.compactMap(\.text).filter { $0 != "AWSPENDING" }
            return importedLabels.isEmpty ? nil : (id: member.name, labels: importedLabels)
        }
    }
}

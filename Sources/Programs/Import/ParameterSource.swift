internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// A version in the history of a parameter.
struct ImportedParameterVersion {
    var number: Int
    let type: String
    let value: FetchedSecretValue
    var labels: [String] = []
    var description: String?
    var allowedPattern: String?
    var dataType: String?
    var hasPolicies = false
    /// The KMS key, unless it is the default one.
    var ownKey: String?

    func matchesTypeAndValue(of other: ImportedParameterVersion) -> Bool { type == other.type && value == other.value }
}

/// A parameter as read from the source.
struct ImportedParameter {
    /// The versions, oldest first; never empty.
    let versions: [ImportedParameterVersion]
    let tags: [(key: String, value: String)]
    let isAdvanced: Bool
    /// The parameter's policies, each a JSON object.
    let policies: [String]
}

/// Reads the parameters of an account in AWS, or in another cluster.
struct ParameterSource {
    /// Small enough that a page fits into one response, however long values and policies are.
    fileprivate static let pageSize: Int64 = 10

    private var client: APIClient
    private var page: ArraySlice<JSONValue> = []
    private var pageToken: String?
    private var isLastPage = false

    init(_ client: APIClient) { self.client = client }

    /// - Returns: Nil at the end.
    /// - Throws: ``ClientFailure`` if the remaining parameters cannot be read either.
    mutating func next() async throws(ClientFailure) -> (
        name: String, parameter: Result<ImportedParameter, InvalidValue>
    )? {
        while page.isEmpty {
            if isLastPage { return nil }
            try await fetchNextPage()
        }
        let metadata = page.removeFirst()
        guard let name = metadata["Name"]?.text else {
            throw ClientFailure("\(client.settings.endpoint.url) lists a parameter without a name")
        }
        return (name, try await read(name, metadata))
    }

    private mutating func fetchNextPage() async throws(ClientFailure) {
        let token = pageToken
        let answer = try await client.call("DescribeParameters", of: ParameterEntry.service) { json in
            json.member("MaxResults", Self.pageSize)
            json.member("NextToken", ifPresent: token)
        }
        guard answer.status == 200, case .array(let parameters)? = answer.json?["Parameters"] else {
            throw ClientFailure("\(client.settings.endpoint.url) does not list its parameters: \(answer.refusal)")
        }
        page = parameters[...]
        pageToken = answer.json?["NextToken"]?.text
        isLastPage = pageToken == nil
    }

    private mutating func read(_ name: String, _ metadata: JSONValue) async throws(ClientFailure) -> Result<
        ImportedParameter, InvalidValue
    > {
        let (versions, refusal) = try await client.history(ofParameter: name)
        if let refusal { return .failure(InvalidValue("cannot be read there: \(refusal.refusal)")) }
        guard !versions.isEmpty else { return .failure(InvalidValue("has no version there")) }
        let tags = try await client.call("ListTagsForResource", of: ParameterEntry.service) { json in
            json.member("ResourceType", "Parameter")
            json.member("ResourceId", name)
        }
        guard tags.status == 200 else {
            return .failure(InvalidValue("has tags that cannot be read there: \(tags.refusal)"))
        }
        return .success(
            ImportedParameter(
                versions: versions, tags: AWSSource.tags(tags.json?["TagList"]),
                isAdvanced: metadata["Tier"]?.text == "Advanced",
                policies: metadata.list("Policies").compactMap { $0["PolicyText"]?.text }))
    }
}

extension APIClient {
    /// - Returns: All versions, decrypted and oldest first; or no versions and the error response.
    func history(ofParameter name: String) async throws(ClientFailure) -> (
        versions: [ImportedParameterVersion], refusal: SecretsAnswer?
    ) {
        var versions: [ImportedParameterVersion] = []
        var token: String?
        repeat {
            let answer = try await call("GetParameterHistory", of: ParameterEntry.service) { json in
                json.member("Name", name)
                json.member("WithDecryption", true)
                json.member("MaxResults", ParameterSource.pageSize)
                json.member("NextToken", ifPresent: token)
            }
            guard answer.status == 200 else { return ([], answer) }
            for json in answer.json?.list("Parameters") ?? [] {
                guard let entry = ParameterEntry(json) else {
                    throw ClientFailure(
                        "\(currentEndpoint(for: "ssm").url) gives a version of '\(name.asOneLine)' without a value")
                }
                versions.append(
                    ImportedParameterVersion(
                        number: entry.version, type: entry.type, value: entry.value,
                        labels: json.list("Labels").compactMap(\.text),
                        description: json["Description"]?.text, allowedPattern: json["AllowedPattern"]?.text,
                        dataType: json["DataType"]?.text,
                        hasPolicies: !json.list("Policies").isEmpty,
                        ownKey: SourceProtections.ownKey(json["KeyId"]?.text)))
            }
            token = answer.json?["NextToken"]?.text
        } while token != nil
        return (versions.sorted { $0.number < $1.number }, nil)
    }
}

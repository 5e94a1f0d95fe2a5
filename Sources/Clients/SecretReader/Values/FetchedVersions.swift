internal import AWSClient
package import AgentConfig
internal import CommandLine
package import Crypto
package import HTTPClient
internal import JSON

/// The cluster's responses for a set of references. All members of one secret come from the same version.
package struct FetchedVersions: Sendable {
    private var results: [ValueReference.Source: Result<FetchedVersion, ClientFailure>] = [:]
    /// The first response for each ARN and version selector. Keeps results consistent when a secret is referenced in
    /// several ways and changes between two calls.
    private var firstVersions: [ValueReference.Source: FetchedVersion] = [:]

    package init() {}

    /// - Throws: ``ClientFailure`` that names the secret, with the cluster's error code if the cluster refused the
    ///   read.
    package func version(of reference: ValueReference) throws(ClientFailure) -> FetchedVersion {
        guard let result = results[reference.source.withExplicitStage] else {
            throw ClientFailure("\(reference.source.displayName) was not fetched")
        }
        let fetchedVersion = try result.get()
        if let requiresSecureString = reference.isSecureString, let type = fetchedVersion.parameterType,
            requiresSecureString != (type == "SecureString")
        {
            throw ClientFailure(
                "\(reference.source.displayName) is a \(type.asOneLine); use 'resolve:\(requiresSecureString ? "ssm" : "ssm-secure"):' for it"
            )
        }
        return fetchedVersion
    }

    /// The whole value, or the member that the reference names.
    package func value(of reference: ValueReference) throws(ClientFailure) -> SecretBytes {
        let fetchedVersion = try version(of: reference)
        guard let member = reference.member else { return fetchedVersion.value.bytes }
        return try fetchedVersion.member(member)
    }

    /// Returns the distinct versions that these references resolved to, in the order of the references.
    package func distinctVersions(of references: [ValueReference]) -> [FetchedVersion] {
        var seen: Set<[String]> = []
        return references.compactMap { try? version(of: $0) }.filter { seen.insert([$0.arn, $0.versionID]).inserted }
    }

    func contains(_ source: ValueReference.Source) -> Bool { results[source] != nil }

    /// - Parameter answer: The response to GetSecretValue or GetParameter.
    mutating func add(_ answer: SecretsAnswer, for source: ValueReference.Source) {
        let errorContext = "cannot read \(source.displayName)"
        guard answer.status == 200 else {
            results[source] = .failure(
                ClientFailure(status: answer.status, code: answer.code, message: answer.message).withContext(
                    errorContext))
            return
        }
        let fetched =
            source.kind == .secret
            ? FetchedVersion(secret: answer, id: source.id)
            : answer.json?["Parameter"].flatMap(FetchedVersion.init(parameter:))
        guard let fetched else {
            results[source] = .failure(ClientFailure("\(errorContext): the answer holds no value"))
            return
        }
        add(fetched, for: source)
    }

    fileprivate mutating func add(_ fetched: FetchedVersion, for source: ValueReference.Source) {
        var canonicalSource = source
        canonicalSource.id = fetched.arn
        let firstVersion = firstVersions[canonicalSource] ?? fetched
        firstVersions[canonicalSource] = firstVersion
        results[source] = .success(firstVersion)
    }
}

extension FetchedVersion {
    fileprivate init?(secret answer: SecretsAnswer, id: String) {
        guard let versionID = answer.json?["VersionId"]?.text, let value = answer.value else { return nil }
        self.init(
            arn: answer.json?["ARN"]?.text ?? id, name: answer.json?["Name"]?.text ?? id, versionID: versionID,
            value: value)
    }
}

extension ValueReference.Source {
    /// The source with the default stage made explicit, since a policy may allow only calls that name AWSCURRENT.
    fileprivate var withExplicitStage: Self {
        kind == .secret && stage == nil && versionID == nil
            ? ValueReference(id: id, stage: VersionPlan.currentLabel).source : self
    }
}

extension APIClient {
    /// Fetches each secret once. A missing or denied secret does not affect the others; ``FetchedVersions`` throws when
    /// it is accessed.
    ///
    /// - Parameter earlierVersions: Earlier results to extend. Their secrets are not fetched again.
    /// - Throws: ``ClientFailure`` if there are no credentials or no node responds.
    package func read(
        _ references: [ValueReference], adding earlierVersions: FetchedVersions = FetchedVersions()
    )
        async throws(ClientFailure) -> FetchedVersions
    {
        var versions = earlierVersions
        for source in references.map(\.source.withExplicitStage) where !versions.contains(source) {
            versions.add(try await get(source), for: source)
        }
        return versions
    }

    /// Adds all parameters below a path to `versions`, fetching ten per call.
    ///
    /// - Returns: References to the parameters, in the order that the cluster returned them.
    package func readParameters(below path: String, into versions: inout FetchedVersions)
        async throws(ClientFailure) -> [ValueReference]
    {
        var references: [ValueReference] = []
        var token: String?
        repeat {
            let page = try await call("GetParametersByPath", of: ParameterEntry.service) { json in
                json.member("Path", path)
                json.member("Recursive", true)
                json.member("WithDecryption", true)
                json.member("NextToken", ifPresent: token)
            }.successBody()
            for entry in page.list("Parameters") {
                guard let fetched = FetchedVersion(parameter: entry) else {
                    throw ClientFailure("the answer has a parameter without a value")
                }
                var reference = ValueReference(id: fetched.name)
                reference.source.kind = .parameter
                versions.add(fetched, for: reference.source)
                references.append(reference)
            }
            token = page["NextToken"]?.text
        } while token != nil
        return references
    }

    private func get(_ source: ValueReference.Source) async throws(ClientFailure) -> SecretsAnswer {
        switch source.kind {
        case .secret:
            try await call("GetSecretValue") { json in
                json.member("SecretId", source.id)
                json.member("VersionStage", ifPresent: source.stage)
                json.member("VersionId", ifPresent: source.versionID)
            }
        case .parameter:
            try await call("GetParameter", of: ParameterEntry.service) { json in
                json.member("Name", source.nameWithSelector)
                json.member("WithDecryption", true)
            }
        }
    }
}

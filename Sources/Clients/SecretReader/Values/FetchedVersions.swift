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
    /// What the cluster has said that the caller may read in batches. Trying it would leave refusals in the audit trail.
    fileprivate var batchableKinds: Set<ValueReference.Kind> = []

    package init() {}

    /// Takes the right to batch from a search, which saves the single read that would otherwise ask for it.
    package mutating func allowBatches(ifOfferedBy results: SecretSearch.Results) {
        if results.canBatch { batchableKinds.insert(.secret) }
    }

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

    fileprivate var denials: [AccessDenial] {
        results.values.compactMap { if case .failure(let error) = $0 { AccessDenial(error.description) } else { nil } }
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
            ? answer.json.flatMap { FetchedVersion(secret: $0, id: source.id) }
            : answer.json?["Parameter"].flatMap(FetchedVersion.init(parameter:))
        guard let fetched else {
            results[source] = .failure(ClientFailure("\(errorContext): the answer holds no value"))
            return
        }
        add(fetched, for: source)
        if answer.json?["CanBatch"] != nil { batchableKinds.insert(source.kind) }
    }

    mutating func add(_ fetched: FetchedVersion, for source: ValueReference.Source) {
        var canonicalSource = source
        canonicalSource.id = fetched.arn
        let firstVersion = firstVersions[canonicalSource] ?? fetched
        firstVersions[canonicalSource] = firstVersion
        results[source] = .success(firstVersion)
    }
}

extension FetchedVersion {
    init?(secret json: JSONValue, id: String) {
        guard let versionID = json["VersionId"]?.text, let value = SecretsAnswer.value(in: json) else { return nil }
        self.init(arn: json["ARN"]?.text ?? id, name: json["Name"]?.text ?? id, versionID: versionID, value: value)
        rotatingValue = RotatingValue(json["RotatingLogin"])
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
    /// Fetches each secret once, in batches if the caller may. A missing or denied secret does not affect the others;
    /// ``FetchedVersions`` throws when it is accessed.
    ///
    /// - Parameter earlierVersions: Earlier results to extend. Their secrets are not fetched again.
    /// - Parameter stopsAtFailure: Whether to end at the first failure, so that the cluster records no later name that
    ///   it would refuse.
    /// - Throws: ``ClientFailure`` if there are no credentials or no node responds.
    package func read(
        _ references: [ValueReference], adding earlierVersions: FetchedVersions = FetchedVersions(),
        stopsAtFailure: Bool = false
    )
        async throws(ClientFailure) -> FetchedVersions
    {
        var versions = earlierVersions
        var seen: Set<ValueReference.Source> = []
        let sources = references.map(\.source.withExplicitStage).filter { seen.insert($0).inserted }
        var batchedKinds: Set<ValueReference.Kind> = []
        for source in sources where !versions.contains(source) {
            let kind = source.kind
            if versions.batchableKinds.contains(kind), batchedKinds.insert(kind).inserted {
                let pending = sources.filter { $0.kind == kind && $0.isBatchable && !versions.contains($0) }
                try await readBatches(of: pending, kind: kind, into: &versions)
                if versions.contains(source) { continue }
            }
            let answer = try await get(source, checksBatch: sources.count > 1 && !batchedKinds.contains(kind))
            versions.add(answer, for: source)
            if stopsAtFailure, answer.status != 200 { break }
        }
        return versions
    }

    /// Returns one message for all denied reads, so that one request is enough. Nil unless `failure` is one of several.
    ///
    /// - Parameter width: The terminal's width; nil for one line.
    package func summary(of failure: ClientFailure, among versions: FetchedVersions, width: Int?) async
        -> ClientFailure?
    {
        let denials = versions.denials
        guard denials.count > 1, AccessDenial(failure.description) != nil else { return nil }
        return ClientFailure(await summaries(of: denials, width: width).joined(separator: width == nil ? " " : "\n"))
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

    private func get(_ source: ValueReference.Source, checksBatch: Bool) async throws(ClientFailure) -> SecretsAnswer {
        switch source.kind {
        case .secret:
            try await call("GetSecretValue") { json in
                json.member("SecretId", source.id)
                json.member("VersionStage", ifPresent: source.stage)
                json.member("VersionId", ifPresent: source.versionID)
                json.member("CheckLogin", true)
                if checksBatch { json.member("CheckBatch", true) }
            }
        case .parameter:
            try await call("GetParameter", of: ParameterEntry.service) { json in
                json.member("Name", source.nameWithSelector)
                if checksBatch { json.member("CheckBatch", true) }
                json.member("WithDecryption", true)
            }
        }
    }
}

internal import Synchronization
internal import AWSClient
internal import AgentConfig
internal import ArgumentParser
internal import CommandLine
internal import HTTPClient
internal import JSON
internal import SecretReader

/// What `diff`, `copy` and `export` take: a folder, a secret or a member, in some cluster.
struct SecretLocation {
    /// The outcome of reading one secret.
    enum Content {
        case value(FetchedVersion)
        /// The secret does not exist, or has no current value.
        case missing
        case deleted
        case unreadable(reason: String)
    }

    /// For a folder, the ID is its name with the final slash.
    var reference: ValueReference
    var client: APIClient
    let profile: String?

    init(_ text: String, origin: String, client: APIClient, profile: String? = nil) throws {
        let notSecret = CommandFailure("this command takes only secrets; for a parameter, use 'conclave with aws ssm'")
        let selection = NameSelection(text)
        // A path of parameters does not parse as a reference.
        guard !selection.isForParameters else { throw notSecret }
        reference = try RawSetting(text: text.contains("#") ? text : selection.folderText, origin: origin).parse(
            ValueReference.parse)
        self.client = client
        self.profile = profile
        guard reference.source.kind == .secret else { throw notSecret }
        guard !id.hasSuffix("/") || (isFolder && id.hasOnlySecretNameCharacters), !id.contains("*") else {
            throw CommandFailure("'\(text.asOneLine)' is neither a secret nor a folder, like prod/shop/")
        }
    }

    var id: String { reference.source.id }
    var isFolder: Bool { id.hasSuffix("/") && reference == ValueReference(id: id) }
    var label: String { reference.description + (profile.map { " (profile \($0))" } ?? "") }

    /// Returns the folder's secrets that the caller may know of, by their names within the folder.
    func list() async throws -> [String: SecretMetadata] {
        do throws(ClientFailure) {
            let found = try await client.search(.reading(id))
            let described = found.secrets.filter { $0["ARN"] != nil }.map { SecretMetadata($0).name }
            let requestable = found.secrets.isEmpty ? [] : await requestableSecrets(beyond: found)
            let secrets =
                try await requestable + found.secrets + client.undescribableSecrets(in: id, besides: described)
            return Dictionary(secrets.map(SecretMetadata.init).map { (String($0.name.dropFirst(id.count)), $0) }) { $1 }
        } catch { throw error.withContext("cannot list \(label)") }
    }

    /// Returns the secrets that the caller can only request, so that they count as unreadable and are not left out.
    private func requestableSecrets(beyond found: SecretSearch.Results) async -> [JSONValue] {
        let offer = await client.requestOffer(for: SecretSearch(prefix: id), beyond: found, pagesMax: .max)
        // A grant that hides its names does not say whether anything is left out.
        if offer.names.isEmpty, let warning = offer.omissionWarning { FileHandles.warn(warning) }
        return offer.names.map { .object([JSONMember(name: "Name", value: .string($0))]) }
    }

    func emptyFolderError() async -> CommandFailure {
        let search = SecretSearch(prefix: id)
        // If this search fails, the general advice still holds.
        if let results = try? await client.search(search, pagesMax: 1),
            let advice = await client.requestOffer(for: search, beyond: results).advice
        {
            return CommandFailure("found no secret in \(label) that you may read. \(advice)")
        }
        return CommandFailure(
            "found no secret in \(label); check the name, and that you are allowed "
                + "secretsmanager:GetSecretValue there")
    }

    /// Reads the secret, or the one that has this name within the folder.
    func read(_ name: String = "") async throws -> Content {
        var reference = reference
        reference.source.id += name
        let results = try await client.read([reference])
        do throws(ClientFailure) { return .value(try results.version(of: reference)) } catch {
            if error.code == SingleSecretClient.notFoundCode { return .missing }
            guard error.code == "InvalidRequestException" else { return .unreadable(reason: error.description) }
            // For a read, this code means a scheduled deletion, unless the metadata says otherwise.
            var secret = SingleSecretClient(id: reference.source.id, client: client)
            let metadata = try? await SecretMetadata(secret.call("DescribeSecret"))
            return metadata?.isDeleted == false ? .unreadable(reason: error.description) : .deleted
        }
    }

    /// Reads a secret that must exist.
    func readExisting() async throws -> FetchedVersion {
        var secret = SingleSecretClient(id: id, client: client)
        do { return try await secret.read(reference) } catch {
            let folder = try? await client.search(SecretSearch(prefix: id + "/"), pagesMax: 1)
            guard folder?.secrets.isEmpty == false else { throw error }
            throw CommandFailure("\(error)\nFor the folder, write \(id)/.")
        }
    }
}

/// The options of a command with two sides.
struct TwoClusterOptions: ParsableArguments {
    @Option(help: .init("The AWS profile of FROM's cluster. (default: the usual connection)", valueName: "profile"))
    var fromProfile: String?

    @Option(help: .init("The AWS profile of TO's cluster. (default: the usual connection)", valueName: "profile"))
    var toProfile: String?

    @OptionGroup var common: ClientOptions

    func validate() throws {
        guard fromProfile == nil || toProfile == nil || ConnectionFlags().words.isEmpty else {
            throw ValidationError(
                "--from-profile and --to-profile select both clusters; leave out the other connection options")
        }
    }

    /// - Parameter overwrites: Whether values of TO may be replaced, which outdated ones must never do.
    func locations(from: String, to: String, overwrites: Bool = false) throws -> (
        from: SecretLocation, to: SecretLocation
    ) {
        var source = try client(profile: fromProfile)
        let target = fromProfile == toProfile ? source : try client(profile: toProfile)
        // Copying to another cluster is the way to rescue the last writes of a superseded one.
        if fromProfile != toProfile, !overwrites {
            source.onOutdatedRead = { Self.hasReadOutdatedSource.store(true, ordering: .relaxed) }
        }
        return (
            try SecretLocation(from, origin: "FROM", client: source, profile: fromProfile),
            try SecretLocation(to, origin: "TO", client: target, profile: toProfile)
        )
    }

    private static let hasReadOutdatedSource = Atomic(false)

    /// Whether a read has shown that another cluster has replaced FROM's.
    var isSourceOutdated: Bool { Self.hasReadOutdatedSource.load(ordering: .relaxed) }

    /// What the report must say about the clusters.
    var warnings: [String] {
        isSourceOutdated
            ? ["another cluster has replaced FROM's, so its values may be outdated. Check them before you use them."]
            : []
    }

    private func client(profile: String?) throws -> APIClient {
        guard let profile else { return try common.client(retryPolicy: .bulk) }
        let source = ClientSettingsSource(flags: ["profile": profile], variable: EnvironmentVariables.text)
        // With a mistyped profile, AWS's variables would silently select the other side's cluster.
        if let failure = source.profileFailure { throw failure }
        for warning in source.warnings { FileHandles.warn(warning + ".") }
        return try APIClient(source, retryPolicy: .bulk)
    }
}

/// Runs a command that has the exit statuses of diff(1), where 1 means a difference and 2 an error.
func withDiffExitStatus(_ body: () async throws -> Int32) async throws {
    var status: Int32 = 2
    do { status = try await body() } catch { FileHandles.printError(error) }
    Interruption.exitIfRequested()
    if status != 0 { throw ExitCode(status) }
}

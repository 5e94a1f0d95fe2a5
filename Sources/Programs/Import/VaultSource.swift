internal import AWSClient
internal import CommandLine
internal import HTTPClient
internal import JSON

/// Reads the secrets of a KV engine of HashiCorp Vault or OpenBao. Each version becomes a JSON object of its keys and
/// values.
///
/// Secrets that the cluster already has are read last. A run that follows an interrupted one thus spends Vault's quota
/// on the missing secrets first, and needs no record of the earlier run.
struct VaultSource: ImportSource {
    private static let progressInterval = Swift.Duration.seconds(5)

    private var vault: VaultClient
    private var cluster: APIClient?
    private let mount: String
    private let prefix: String
    private let includesHistory: Bool
    /// The path to start from; nil once the import has started.
    private var startPath: String?
    /// Whether the engine is KV version 2.
    private var isKVVersion2 = true
    private var isVersionGuessed = true
    /// The paths still to visit; folders end with a slash.
    private var paths: [String] = []
    /// The paths that the cluster already has, which are compared at the end.
    private var postponedPaths: ArraySlice<String> = []
    private var counts = (found: 0, read: 0, deleted: 0)
    private var nextProgressTime = ContinuousClock.now + VaultSource.progressInterval

    /// - Parameters:
    ///   - folder: A folder, a secret, or both; empty for the whole engine.
    ///   - prefix: The prefix for the secrets' names.
    init(_ vault: VaultClient, mount: String, folder: String, prefix: String, includesHistory: Bool) {
        self.vault = vault
        self.mount = mount
        self.prefix = prefix
        self.includesHistory = includesHistory
        startPath = folder
    }

    mutating func setDestination(for cluster: APIClient) { self.cluster = cluster }

    mutating func next() async throws(ClientFailure) -> ImportItem? {
        if let folder = startPath {
            startPath = nil
            try await detectEngineVersion()
            if let item = try await startTraversal(at: folder) { return item }
        }
        while let path = paths.popLast() {
            showProgress()
            if path.hasSuffix("/") {
                let listing = try await list(path)
                // An absent folder was emptied in the meantime, which is not an error.
                if !enqueue(path, listing), !listing.isAbsent { return listingFailureItem(path, listing) }
            } else if try await clusterHas(path) {
                postponedPaths.append(path)
            } else if let item = try await makeItem(path, try await read(path)) {
                return item
            }
        }
        while let path = postponedPaths.popFirst() {
            showProgress()
            if let item = try await makeItem(path, try await read(path)) { return item }
        }
        if counts.deleted > 0 {
            FileHandles.printToStandardError(
                "Skipped \(counts.deleted) of \(counts.found) keys: Vault has no current version of them.")
        }
        return nil
    }

    /// Detects the KV version as the Vault CLI does. If Vault does not say, version 2 is assumed, since its paths are
    /// harmless in other engines.
    private mutating func detectEngineVersion() async throws(ClientFailure) {
        guard let engine = try await vault.get("sys/internal/ui/mounts/\(mount)").data,
            let type = engine["type"]?.plainText
        else { return }
        // Reading from another kind of engine may generate credentials.
        guard type == "kv" || type == "generic" else {
            throw ClientFailure(
                "'\(mount)' is an engine of type \(type); give a KV engine with --mount, as 'vault secrets list' shows them"
            )
        }
        isVersionGuessed = false
        isKVVersion2 = engine["options"]?["version"]?.plainText == "2"
        guard isKVVersion2, let root = engine["path"]?.plainText, "\(mount)/" != root, "\(mount)/".hasPrefix(root)
        else { return }
        throw ClientFailure(
            "'\(mount)' is a folder of an engine; give --mount \(root.dropLast()) --folder \(mount.dropFirst(root.count))"
        )
    }

    private mutating func startTraversal(at path: String) async throws(ClientFailure) -> ImportItem? {
        let folder = path.isEmpty ? "" : path + "/"
        let listing = try await list(folder)
        let isFolder = enqueue(folder, listing)
        let secret = path.isEmpty ? nil : try await read(path)
        // A token for `app/*` may be denied `app` itself. Report that only if `app` is not a folder.
        if let secret, !secret.isAbsentOrDenied || (secret.isDenied && listing.isAbsent) {
            counts.found += 1
            // The path may also be a folder; queue it so that the report says why it cannot be listed.
            if !isFolder, !listing.isAbsent { paths.append(folder) }
            return try await makeItem(path, secret)
        }
        return isFolder ? nil : listingFailureItem(folder, listing)
    }

    private mutating func list(_ folder: String) async throws(ClientFailure) -> VaultAnswer {
        try await vault.get("\(mount)/\(isKVVersion2 ? "metadata/" : "")\(folder)", query: "?list=true")
    }

    /// Queues the entries of a folder.
    ///
    /// - Returns: Whether the response is a listing.
    private mutating func enqueue(_ folder: String, _ listing: VaultAnswer) -> Bool {
        guard case .array(let keys)? = listing.data?["keys"] else { return false }
        let childPaths = keys.compactMap(\.plainText).filter { !$0.isEmpty }.map { folder + $0 }
        paths += childPaths.reversed()
        counts.found += childPaths.count(where: { !$0.hasSuffix("/") })
        return true
    }

    private func listingFailureItem(_ folder: String, _ listing: VaultAnswer) -> ImportItem {
        let reason =
            listing.isAbsent ? "has nothing in it; check --mount and --folder" : "cannot be listed: \(listing.refusal)"
        let versionHint = isVersionGuessed ? " (taken for KV version 2, since Vault did not tell the version)" : ""
        return ImportItem(name: "\(mount)/\(folder)", .failure(InvalidValue(reason + versionHint)))
    }

    private mutating func clusterHas(_ path: String) async throws(ClientFailure) -> Bool {
        let name = prefix + path
        let answer = try await cluster?.call("DescribeSecret") { $0.member("SecretId", name) }
        guard case .object(let versions)? = answer?.json?["VersionIdsToStages"] else { return false }
        return !versions.isEmpty
    }

    private mutating func read(_ path: String, version: Int? = nil) async throws(ClientFailure) -> VaultAnswer {
        try await vault.get(
            "\(mount)/\(isKVVersion2 ? "data/" : "")\(path)", query: version.map { "?version=\($0)" } ?? "")
    }

    /// - Returns: Nil for a key that was deleted or has only metadata; Vault still lists such keys.
    private mutating func makeItem(_ path: String, _ answer: VaultAnswer) async throws(ClientFailure) -> ImportItem? {
        counts.read += 1
        if answer.isAbsent {
            counts.deleted += 1
            return nil
        }
        guard let value = isKVVersion2 ? answer.data?["data"] : answer.data else {
            return ImportItem(name: prefix + path, .failure(InvalidValue("cannot be read there: \(answer.refusal)")))
        }
        let metadata = isKVVersion2 ? answer.data?["metadata"] : nil
        var tags: [(key: String, value: String)] = []
        if case .object(let customMetadata)? = metadata?["custom_metadata"] {
            tags = customMetadata.map { ($0.name, $0.value.plainText ?? "") }
        }
        let currentVersionNumber = includesHistory ? metadata?["version"]?.integer(in: 1...Int.max) : nil
        let historyResult = try await history(of: path, before: currentVersionNumber ?? 1)
        let secret = historyResult.flatMap { history in
            JSONSecrets.value(value).map { value in
                let current = ImportedSecret.Version(
                    id: currentVersionNumber.map(Self.versionID), labels: [VersionPlan.currentLabel], value: value)
                return ImportedSecret(tags: tags, versions: [current], history: history, hasImpliedPrevious: true)
            }
        }
        return ImportItem(name: prefix + path, secret)
    }

    private mutating func history(of path: String, before currentVersionNumber: Int) async throws(ClientFailure)
        -> Result<
            [ImportedSecret.Version], InvalidValue
        >
    {
        var versions: [ImportedSecret.Version] = []
        for number in (1..<currentVersionNumber).suffix(ImportedSecret.historyMax) {
            let answer = try await read(path, version: number)
            // The version was deleted, destroyed, or dropped because of its age.
            if answer.isAbsent { continue }
            guard case .success(let value)? = answer.data?["data"].map({ JSONSecrets.value($0) }) else {
                return .failure(InvalidValue("has a version \(number) that cannot be read there: \(answer.refusal)"))
            }
            versions.append(.init(id: Self.versionID(number), labels: [], value: value))
        }
        return .success(versions)
    }

    /// Returns the version ID for a Vault version. Version IDs need at least 32 characters.
    private static func versionID(_ number: Int) -> String { "imported-from-vault-kv-version-\(number)" }

    private mutating func showProgress() {
        guard ContinuousClock.now >= nextProgressTime else { return }
        nextProgressTime = ContinuousClock.now + Self.progressInterval
        FileHandles.printToStandardError("Read \(counts.read) of the \(counts.found) keys found so far.")
    }
}

internal import JSON
internal import OpenSSL

/// The secrets of a KV engine, version 2, of HashiCorp Vault or OpenBao: each version as the JSON of its keys and values.
struct VaultSource: ImportSource {
    private var connection: SteadyConnection
    private let headers: [(name: String, value: String)]
    private let mount: String
    private let prefix: String
    private let takesHistory: Bool
    /// What is still to be looked at; folders end with a slash, and the topmost is empty.
    private var paths: [String]

    /// - Parameters:
    ///   - folder: Where to begin.
    ///   - prefix: What the names of the secrets begin with.
    init(_ connection: SteadyConnection, token: String, namespace: String?, mount: String, folder: String, prefix: String, takesHistory: Bool) {
        self.connection = connection
        self.mount = Self.encoded(mount)
        self.prefix = prefix
        self.takesHistory = takesHistory
        var headers: [(name: String, value: String)] = [
            ("host", connection.endpoint.hostHeader), ("x-vault-request", "true"), ("x-vault-token", token),
        ]
        if let namespace { headers.append(("x-vault-namespace", namespace)) }
        self.headers = headers
        paths = [folder.isEmpty || folder.hasSuffix("/") ? folder : folder + "/"]
    }

    mutating func next() async throws(AgentFailure) -> ImportItem? {
        while let path = paths.popLast() {
            guard path.isEmpty || path.hasSuffix("/") else { return ImportItem(name: prefix + path, try await read(path)) }
            switch try await list(path) {
            case .success(let found): paths += found.reversed()
            case .failure(let objection): return ImportItem(name: "\(mount)/\(path)", .failure(objection))
            }
        }
        return nil
    }

    private mutating func list(_ folder: String) async throws(AgentFailure) -> Result<[String], Objection> {
        let (status, members) = try await ask("metadata/\(Self.encoded(folder))?list=true")
        guard status == 200, case .array(let keys)? = members?["data"]?["keys"] else {
            // The same for a folder that is empty, and for an engine that is not there.
            if status == 404 { return .failure(Objection("has nothing in it, or is not in a KV engine of version 2")) }
            return .failure(Objection("cannot be listed: \(Self.refusal(status, members))"))
        }
        return .success(keys.compactMap(\.secretText).map { folder + $0 })
    }

    private mutating func read(_ path: String) async throws(AgentFailure) -> Result<ImportedSecret, Objection> {
        let (status, members) = try await ask("data/\(Self.encoded(path))")
        if status == 404 { return .failure(Objection("has no current version there: it was deleted")) }
        guard status == 200, let data = members?["data"], let value = data["data"] else {
            return .failure(Objection("cannot be read there: \(Self.refusal(status, members))"))
        }
        var tags: [(key: String, value: String)] = []
        if case .object(let own)? = data["metadata"]?["custom_metadata"] { tags = own.map { ($0.name, $0.value.secretText ?? "") } }
        let number = takesHistory ? data["metadata"]?["version"]?.integer(in: 1...Int.max) : nil
        return try await history(of: path, before: number ?? 1).flatMap { history in
            JSONSecrets.value(value).map { value in
                ImportedSecret(
                    tags: tags, versions: [.init(id: number.map(Self.id), labels: [VersionPlan.currentLabel], value: value)], history: history)
            }
        }
    }

    private mutating func history(of path: String, before current: Int) async throws(AgentFailure) -> Result<[ImportedSecret.Version], Objection> {
        var versions: [ImportedSecret.Version] = []
        for number in (1..<current).suffix(ImportedSecret.historyMax) {
            let (status, members) = try await ask("data/\(Self.encoded(path))?version=\(number)")
            // It was deleted, destroyed, or dropped for its age.
            if status == 404 { continue }
            guard status == 200, case .success(let value)? = members?["data"]?["data"].map(JSONSecrets.value) else {
                return .failure(Objection("has a version \(number) that cannot be read there: \(Self.refusal(status, members))"))
            }
            versions.append(.init(id: Self.id(number), labels: [], value: value))
        }
        return .success(versions)
    }

    /// The id of a version has at least 32 characters.
    private static func id(_ number: Int) -> String { "imported-from-vault-kv-version-\(number)" }

    private mutating func ask(_ path: String) async throws(AgentFailure) -> (status: Int, members: JSONValue?) {
        let (uri, headers, url) = ("/v1/\(mount)/\(path)", self.headers, connection.endpoint.url)
        return try await connection.ask { connection async throws(AgentFailure) in
            let answer = try await connection.get(uri, headers: headers)
            guard answer.status < 500, answer.status != 429 else {
                throw AgentFailure("\(url) does not do its work: status \(answer.status)", mayPass: true)
            }
            var limits = JSONLimits()
            limits.values = 1_000_000
            return (answer.status, try? JSONReader.readSecret(answer.body.bytes, limits: limits))
        }
    }

    private static func refusal(_ status: Int, _ members: JSONValue?) -> String {
        guard case .array(let errors)? = members?["errors"], !errors.isEmpty else { return "status \(status)" }
        return errors.compactMap(\.secretText).joined(separator: "; ").split(whereSeparator: \.isNewline).joined(separator: " ")
    }

    /// Of a path, each segment.
    private static func encoded(_ path: String) -> String {
        path.split(separator: "/", omittingEmptySubsequences: false).map { CredentialsFetcher.encoded(String($0)) }.joined(separator: "/")
    }
}

extension JSONValue {
    /// A string that was read as a secret and is none.
    fileprivate var secretText: String? {
        if case .secret(let text) = self { text.withUnsafeBytes { String(decoding: $0, as: UTF8.self) } } else { nil }
    }
}

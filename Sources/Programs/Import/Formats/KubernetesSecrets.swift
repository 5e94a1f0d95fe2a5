internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Encodings
internal import JSON

/// Reads Kubernetes manifests. Each key of each Secret becomes the secret `NAME/KEY`.
struct KubernetesSecrets {
    /// The types of Secret that belong to one Kubernetes cluster's own machinery.
    private static let internalTypes = [
        "helm.sh/release.v1", "kubernetes.io/service-account-token", "bootstrap.kubernetes.io/token",
    ]
    /// The kinds from which a controller creates a Secret. They hold ciphertext or references.
    private static let indirectKinds = ["SealedSecret", "ExternalSecret", "OnePasswordItem", "VaultStaticSecret"]
    /// Kubernetes's own limit. A list's kind is repeated for each of its items.
    private static let kindBytesMax = 63
    /// Bounds the names of all items, each of which repeats its Secret's name.
    private static let nameBytesMax = 64 << 20

    var prefix = ""
    /// Whether names begin with the namespace.
    var includesNamespace = false
    /// Whether the keys become members of one secret. Names then have no folder, and only one Secret may have data.
    var keysAreMembers = false
    var allowsEncrypted = false
    /// Whether to skip ``indirectKinds`` rather than refuse the file, and to import Secrets of ``internalTypes`` if the
    /// file has no others. Whoever waives a doubt about another Secret has not asked for those.
    var isForced = false

    /// - Returns: The secrets, and a description of each object that was left out.
    /// - Throws: ``InvalidValue`` if the file as a whole is unusable.
    func read(_ text: SecretBytes, doubts: inout Doubts) throws(InvalidValue) -> (
        items: [ImportItem], skipped: [String]
    ) {
        var items: [ImportItem] = []
        var skipped: [String] = []
        var folders: Set<String> = []
        var namespaces: Set<String> = []
        var hasSecret = false
        var nameBytes = 0
        let documents = try SecretDocuments(importedFields: ["data", "stringData"]).read(text, doubts: &doubts)
        let objects = documents.flatMap { Self.objects(in: $0, impliedKind: nil) }
        let importsInternalTypes =
            isForced && objects.allSatisfy { $0.kind != "Secret" || Self.internalType(of: $0.object) != nil }
        for (kind, object) in objects {
            guard let kind else {
                throw InvalidValue(
                    "has an object without 'kind'; for plain names and values, use 'conclave import yaml'")
            }
            guard isForced || !Self.indirectKinds.contains(kind) else {
                throw InvalidValue(
                    "has an object of kind \(kind), which does not hold the values; skip it with --force, or import the Secret "
                        + "that Kubernetes made of it: kubectl get secret NAME -o json | conclave import kubernetes - --dry-run"
                )
            }
            let name = object["metadata"]?["name"]?.publicText ?? ""
            guard kind == "Secret" else {
                skipped.append("\(kind) '\(name)', which is not a Secret")
                continue
            }
            hasSecret = true
            if !importsInternalTypes, let type = Self.internalType(of: object) {
                skipped.append("Secret '\(name)' of type \(type); to import it, give it by itself and add --force")
                continue
            }
            let namespace = object["metadata"]?["namespace"]?.publicText.flatMap { $0.isEmpty ? nil : $0 }
            if let namespace { namespaces.insert(namespace) }
            guard includesNamespace || keysAreMembers || namespaces.count <= 1 else {
                throw InvalidValue("has Secrets of several namespaces; give --include-namespace to keep them apart")
            }
            let folder = try folder(name: name, namespace: namespace)
            guard keysAreMembers || folders.insert(folder).inserted else {
                throw InvalidValue("has the Secret '\(name)' twice; keep the one that is right")
            }
            let keys = try self.items(of: object, name: name, folder: folder, nameBytes: &nameBytes)
            guard !keysAreMembers || items.isEmpty || keys.isEmpty else {
                throw InvalidValue(
                    "has several Secrets, and --secret stores one; select it with 'kubectl get secret NAME -o json'")
            }
            if keys.isEmpty { skipped.append("Secret '\(name)', which has no data") }
            items += keys
        }
        guard hasSecret else {
            throw InvalidValue("has no Kubernetes Secret; check the command or file that it came from")
        }
        return (items, skipped)
    }

    private static func internalType(of secret: JSONValue) -> String? {
        secret["type"]?.publicText.flatMap { internalTypes.contains($0) ? $0 : nil }
    }

    /// Flattens lists. The items of the API's `SecretList` have no kind of their own.
    private static func objects(in json: JSONValue, impliedKind: String?) -> [(kind: String?, object: JSONValue)] {
        if case .array(let elements) = json { return elements.flatMap { objects(in: $0, impliedKind: impliedKind) } }
        let kind = json["kind"]?.publicText ?? impliedKind
        guard let kind, kind.hasSuffix("List"), json["items"] != nil else { return [(kind, json)] }
        let itemKind = kind == "List" ? nil : String(kind.dropLast(4)).truncated(toByteCount: kindBytesMax)
        return json.list("items").flatMap { objects(in: $0, impliedKind: itemKind) }
    }

    private func folder(name: String, namespace: String?) throws(InvalidValue) -> String {
        // Kubernetes's own limit. The folder is repeated in the name of every key.
        guard [name, namespace ?? "default"].allSatisfy({ (1...253).contains($0.utf8.count) }) else {
            throw InvalidValue("has a Secret whose metadata.name or namespace is missing or too long; correct it")
        }
        if keysAreMembers { return prefix }
        guard includesNamespace else { return "\(prefix)\(name)/" }
        guard let namespace else {
            throw InvalidValue("has no namespace for the Secret '\(name)'; use --prefix instead of --include-namespace")
        }
        return "\(prefix)\(namespace)/\(name)/"
    }

    /// A key of `stringData` replaces the same key of `data`, as in the API server.
    private func items(of secret: JSONValue, name: String, folder: String, nameBytes: inout Int) throws(InvalidValue)
        -> [ImportItem]
    {
        func members(_ field: String) throws(InvalidValue) -> [JSONMember] {
            switch secret[field] {
            case .object(let members): members
            case .null, nil: []
            default:
                throw InvalidValue(
                    "has a Secret '\(name)' whose \(field) is not a mapping of keys to values; correct it")
            }
        }
        let plain = try members("stringData")
        let replaced = Set(plain.map(\.name))
        let encoded = try members("data").filter { !replaced.contains($0.name) }
        nameBytes += folder.utf8.count * (plain.count + encoded.count)
        guard nameBytes <= Self.nameBytesMax else {
            throw InvalidValue("has more than \(Self.nameBytesMax) bytes of names; import it in parts")
        }
        return encoded.map { ImportItem(name: folder + $0.name, value: value($0.value, isEncoded: true)) }
            + plain.map { ImportItem(name: folder + $0.name, value: value($0.value, isEncoded: false)) }
    }

    private func value(_ json: JSONValue, isEncoded: Bool) -> Result<FetchedSecretValue, InvalidValue> {
        guard case .secret(let text) = json else {
            return .failure(
                InvalidValue(json.kind == .null ? "is null, and no value" : "is not a string; put it in quotes"))
        }
        let decoded = isEncoded ? Base64.decodeWrapped(text) : text
        if !allowsEncrypted, let error = (decoded ?? text).withUnsafeBytes(EncryptedText.encryptionError(forValue:)) {
            return .failure(error)
        }
        guard let decoded else { return .failure(InvalidValue("is not Base64; plain text belongs under stringData")) }
        return .success(FetchedSecretValue(detectingText: decoded))
    }
}

extension FetchedSecretValue {
    /// For formats that do not say whether a value is text. It is, if it is UTF-8 without zero bytes.
    init(detectingText bytes: SecretBytes) {
        self.init(isText: bytes.isUTF8 && !bytes.withUnsafeBytes { $0.contains(0) }, bytes: bytes)
    }
}

internal import AWSClient
internal import CommandLine
internal import Crypto
internal import JSON

/// Turns the text of a file into the items to import, and applies the options that all formats share.
struct FileReader {
    /// Also holds the prefix, and the name of the single secret.
    let fileGuard: FileGuard
    var isForced = false
    var skipsPlaceholders = false
    let warnings = ImportWarnings()

    /// The full name of the one JSON secret, if the user gave `--secret`.
    var secretName: String? { fileGuard.secret.map { fileGuard.prefix + $0 } }

    /// What precedes a key of the file in the name of its item.
    private var keyPrefix: String { secretName.map { $0 + "#" } ?? fileGuard.prefix }

    private var placeholders: PlaceholderFilter {
        PlaceholderFilter(
            policy: skipsPlaceholders ? .skip : isForced ? .store : .refuse, fileGuard: fileGuard, warnings: warnings)
    }

    /// - Parameter skipsEmpty: Whether to return empty variables only as `emptyNames`, unless the file has no others.
    func environment(_ text: SecretBytes, dialect: EnvironmentDialect?, skipsEmpty: Bool = false) throws(InvalidValue)
        -> (items: [ImportItem], entries: [EnvironmentReader.Entry], emptyNames: [String])
    {
        var entries: [EnvironmentReader.Entry] = []
        for entry in EnvironmentReader.read(text, dialect: dialect, allowsEncrypted: fileGuard.allowsEncrypted) {
            if case .success(let value) = entry.value, let name = entry.name {
                guard try placeholders.keeps(value, named: keyPrefix + name) else { continue }
                if let line = entry.reassignmentLine {
                    warnings.add(
                        "repeated with different values; the last one is stored",
                        at: "\(name) (lines \(entry.line) and \(line))")
                }
            }
            entries.append(entry)
        }
        // A dialect says which tool reads the file, so that it cannot be meant for Java.
        if !isForced, dialect == nil {
            for warning in try fileGuard.checkIsNotProperties(text, entries: entries) {
                FileHandles.printToStandardError("Warning: " + warning)
            }
        }
        var emptyNames: [String] = []
        if skipsEmpty, !entries.allSatisfy(\.hasEmptyValue) {
            emptyNames = entries.filter(\.hasEmptyValue).compactMap(\.name)
            entries.removeAll(where: \.hasEmptyValue)
        }
        let items = entries.map { ImportItem($0, prefix: keyPrefix, allowsEncrypted: fileGuard.allowsEncrypted) }
        return (combined(items, noun: "variables"), entries, emptyNames)
    }

    func json(_ text: SecretBytes) throws(InvalidValue) -> [ImportItem] {
        try items(of: try JSONSecrets.readObject(text), decodesBinary: true)
    }

    func yaml(_ text: SecretBytes, keepsTypes: Bool) throws(InvalidValue) -> [ImportItem] {
        let documents = SecretDocuments(
            jsonDepth: secretName == nil ? 2 : 1, keepsTypes: keepsTypes, warnings: warnings)
        return try items(of: try documents.readMapping(text), decodesBinary: false)
    }

    func properties(_ text: SecretBytes) throws(InvalidValue) -> [ImportItem] {
        let items = try PropertiesReader.read(
            text, prefix: keyPrefix, allowsEncrypted: fileGuard.allowsEncrypted, keysAreMembers: secretName != nil,
            warnings: warnings)
        return explainingEmptyValues(combined(try placeholders.filter(items), noun: "properties"))
    }

    /// - Returns: The items, and a description of each object that was left out.
    func kubernetes(_ text: SecretBytes, includesNamespace: Bool) throws(InvalidValue)
        -> (items: [ImportItem], skipped: [String])
    {
        let (items, skipped) = try KubernetesSecrets(
            prefix: keyPrefix, includesNamespace: includesNamespace, keysAreMembers: secretName != nil,
            allowsEncrypted: fileGuard.allowsEncrypted, isForced: isForced, warnings: warnings
        ).read(text)
        return (explainingEmptyValues(combined(try placeholders.filter(items), noun: "keys")), skipped)
    }

    private func items(of members: [JSONMember], decodesBinary: Bool) throws(InvalidValue) -> [ImportItem] {
        let kept = try placeholders.filter(members)
        guard members.isEmpty || !kept.isEmpty else { return [] }
        let items = JSONSecrets.items(
            fileGuard.secret.map { [JSONMember(name: $0, value: .object(kept))] } ?? kept, prefix: fileGuard.prefix,
            allowsEncrypted: fileGuard.allowsEncrypted, decodesBinary: decodesBinary && secretName == nil)
        // The filter sees only values. This also finds a placeholder in a nested key.
        if placeholders.policy == .refuse { try fileGuard.checkReferences(in: items) }
        return secretName == nil ? explainingEmptyValues(items) : items.map(\.asWholeFile)
    }

    /// With `--secret`, makes one JSON secret of the items. If any is refused, the secret is refused too, since a
    /// version that lacks a member would take it away from the programs that use it.
    private func combined(_ items: [ImportItem], noun: String) -> [ImportItem] {
        guard let secretName, !items.isEmpty else { return items }
        let prefixLength = keyPrefix.utf8.count
        var members: [JSONMember] = []
        var refusals: [ImportItem] = []
        for item in items {
            switch item.fileValue {
            case let value? where value.isText:
                let key = String(decoding: item.name.utf8.dropFirst(prefixLength), as: UTF8.self)
                members.append(JSONMember(name: key, value: .secret(value.bytes)))
            case .some:
                let error = InvalidValue("is binary, which JSON cannot hold; import the file without --secret")
                refusals.append(ImportItem(name: item.name, .failure(error)))
            case nil:
                refusals.append(item)
            }
        }
        guard refusals.isEmpty else {
            let error = InvalidValue("holds all \(noun) or none; correct the refused lines first")
            return refusals + [ImportItem(name: secretName, .failure(error))]
        }
        return [ImportItem(name: secretName, value: JSONSecrets.value(.object(members))).asWholeFile]
    }

    private func explainingEmptyValues(_ items: [ImportItem]) -> [ImportItem] {
        let error = InvalidValue(
            "is empty, and the value of a secret has at least one character; --secret NAME keeps empty values")
        return items.map { $0.fileValue?.bytes.count == 0 ? ImportItem(name: $0.name, .failure(error)) : $0 }
    }
}

extension EnvironmentReader.Entry {
    var hasEmptyValue: Bool { (try? value.get())?.count == 0 }
}

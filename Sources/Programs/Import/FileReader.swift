internal import AWSClient
internal import CommandLine
internal import Crypto
internal import JSON

/// Turns the text of a file into the items to import, and applies the options that all formats share.
final class FileReader {
    /// Also holds the prefix, and the name of the single secret.
    let fileGuard: FileGuard
    let isForced: Bool
    let skipsPlaceholders: Bool
    var doubts = Doubts()
    /// The first names that `--skip-placeholders` has left out, and the number of all.
    var skippedPlaceholders: (names: [String], count: Int) = ([], 0)
    private var skippedObjects: [String] = []

    init(fileGuard: FileGuard, isForced: Bool = false, skipsPlaceholders: Bool = false) {
        self.fileGuard = fileGuard
        self.isForced = isForced
        self.skipsPlaceholders = skipsPlaceholders
    }

    /// Describes the parts of the file that are left out on purpose.
    var skipped: [String] {
        let (names, count) = skippedPlaceholders
        return skippedObjects + (count == 0 ? [] : ["\(names.listed(of: count)) because of a placeholder"])
    }

    private var prefix: String { fileGuard.prefix ?? "" }

    /// The full name of the one JSON secret, if the user gave `--secret`.
    private var secretName: String? { fileGuard.secret.map { prefix + $0 } }

    /// What precedes a key of the file in the name of its item.
    private var keyPrefix: String { secretName.map { $0 + "#" } ?? prefix }

    /// - Parameter skipsEmpty: Whether to return empty variables only as `emptyNames`, unless the file has no others.
    func environment(_ text: SecretBytes, dialect: EnvironmentDialect?, skipsEmpty: Bool = false) throws(InvalidValue)
        -> (items: [ImportItem], entries: [EnvironmentReader.Entry], emptyNames: [String])
    {
        var entries: [EnvironmentReader.Entry] = []
        for entry in EnvironmentReader.read(text, dialect: dialect, allowsEncrypted: fileGuard.allowsEncrypted) {
            if case .success(let value) = entry.value, let name = entry.name {
                guard try keeps(value, named: keyPrefix + name) else { continue }
                if let doubt = entry.doubt { doubts.add(doubt, at: "\(name) (line \(entry.line))") }
            }
            entries.append(entry)
        }
        // A dialect says which tool reads the file, so that it cannot be meant for Java.
        if !isForced, dialect == nil { try fileGuard.checkIsNotProperties(text, entries: entries) }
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

    func yaml(_ text: SecretBytes) throws(InvalidValue) -> [ImportItem] {
        let members = try SecretDocuments(jsonDepth: secretName == nil ? 2 : 1).readMapping(text, doubts: &doubts)
        return try items(of: members, decodesBinary: false)
    }

    func properties(_ text: SecretBytes) throws(InvalidValue) -> [ImportItem] {
        let items = try PropertiesReader.read(
            text, prefix: keyPrefix, allowsEncrypted: fileGuard.allowsEncrypted, keysAreMembers: secretName != nil,
            doubts: &doubts)
        return explainingEmptyValues(combined(try filteringPlaceholders(items), noun: "properties"))
    }

    func kubernetes(_ text: SecretBytes, includesNamespace: Bool) throws(InvalidValue) -> [ImportItem] {
        let (items, skipped) = try KubernetesSecrets(
            prefix: keyPrefix, includesNamespace: includesNamespace, keysAreMembers: secretName != nil,
            allowsEncrypted: fileGuard.allowsEncrypted, isForced: isForced
        ).read(text, doubts: &doubts)
        skippedObjects = skipped
        return explainingEmptyValues(combined(try filteringPlaceholders(items), noun: "keys"))
    }

    private func items(of members: [JSONMember], decodesBinary: Bool) throws(InvalidValue) -> [ImportItem] {
        let kept = try filteringPlaceholders(members)
        guard members.isEmpty || !kept.isEmpty else { return [] }
        let items = JSONSecrets.items(
            fileGuard.secret.map { [JSONMember(name: $0, value: .object(kept))] } ?? kept, prefix: prefix,
            allowsEncrypted: fileGuard.allowsEncrypted, decodesBinary: decodesBinary && secretName == nil)
        // The filter sees only values. This also finds a placeholder in a nested key.
        if !isForced, !skipsPlaceholders { try fileGuard.checkReferences(in: items) }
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
        return items.map { $0.fileValue?.bytes.count == 0 ? ImportItem(withoutValue: $0.name, error) : $0 }
    }
}

extension EnvironmentReader.Entry {
    var hasEmptyValue: Bool { (try? value.get())?.count == 0 }
}

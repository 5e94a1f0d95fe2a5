internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient

/// A secret as read from the source.
package struct ImportedSecret {
    struct Version {
        /// Nil if the source has no version IDs; the version then gets a new one.
        var id: String?
        var labels: [String]
        var value: FetchedSecretValue
    }

    var description: String?
    /// A KMS key of the cluster, for a new secret.
    var keyID: String?
    var tags: [(key: String, value: String)] = []
    /// The versions that have labels.
    var versions: [Version]
    /// The versions without labels, oldest first. Each has an ID.
    var history: [Version] = []
    /// Whether the source has no label for the previous version, which is then the last element of ``history``.
    var hasImpliedPrevious = false

    /// This secret with AWSPREVIOUS on its implied previous version. Only for secrets that are new to the cluster: an
    /// existing secret keeps its own AWSPREVIOUS, to which its users would roll back.
    var withImpliedPrevious: ImportedSecret {
        var secret = self
        if hasImpliedPrevious, let last = secret.history.popLast() {
            secret.versions.append(Version(id: last.id, labels: [VersionPlan.previousLabel], value: last.value))
        }
        return secret
    }

    /// A secret has at most 100 versions and drops none that is less than a day old, so this limit leaves room for new
    /// ones.
    package static let historyMax = 50
}

/// One name in the source: either a secret, or the reason why it cannot be imported.
struct ImportItem {
    let name: String
    let secret: Result<ImportedSecret, InvalidValue>
    /// Nil if the source has neither keys nor policies.
    var protections: SourceProtections?
    /// Whether this is the JSON secret of `--secret`.
    var isWholeFile = false
    /// Whether a file gives the name an empty or null value.
    private(set) var hasNoValue = false

    init(name: String, _ secret: Result<ImportedSecret, InvalidValue>) {
        self.name = name
        self.secret = secret
    }

    init(withoutValue name: String, _ error: InvalidValue) {
        self.init(name: name, .failure(error))
        hasNoValue = true
    }

    /// For sources that have a single value per name.
    init(name: String, value: Result<FetchedSecretValue, InvalidValue>) {
        self.init(
            name: name, value.map { ImportedSecret(versions: [.init(labels: [VersionPlan.currentLabel], value: $0)]) })
    }
}

extension ImportItem {
    /// Why no cluster would take the item; nil if one may.
    var refusal: InvalidValue? {
        do throws(InvalidValue) {
            try SecretImporter.checkLimits(try secret.get(), name: name)
            return nil
        } catch { return error }
    }

    /// The only value of an item from a file; nil if the item is refused.
    var fileValue: FetchedSecretValue? { try? secret.get().versions.first?.value }

    var asWholeFile: ImportItem {
        var item = self
        item.isWholeFile = true
        return item
    }

    /// - Parameter prefix: The prefix for the secret's name.
    init(_ entry: EnvironmentReader.Entry, prefix: String, allowsEncrypted: Bool) {
        let value = entry.value.flatMap { bytes -> Result<FetchedSecretValue, InvalidValue> in
            if !allowsEncrypted, let error = bytes.withUnsafeBytes(EncryptedText.encryptionError(forValue:)) {
                return .failure(error)
            }
            return .success(FetchedSecretValue(isText: true, bytes: bytes))
        }
        self.init(name: entry.name.map { prefix + $0 } ?? "line \(entry.line)", value: value)
        hasNoValue = entry.hasEmptyValue
    }
}

/// Yields secrets one at a time, since all of them together may not fit in memory.
protocol ImportSource {
    /// - Returns: Nil at the end.
    /// - Throws: ``ClientFailure`` if the remaining secrets cannot be read either.
    mutating func next() async throws(ClientFailure) -> ImportItem?

    /// Gives the source a client of the destination cluster before the first secret is read, so that a slow source can
    /// start with the secrets that the cluster does not have yet.
    mutating func setDestination(for cluster: APIClient)
}

extension ImportSource {
    mutating func setDestination(for cluster: APIClient) {}
}

/// An import source for the secrets read from a file.
struct FileImportSource: ImportSource {
    private var items: IndexingIterator<[ImportItem]>

    init(_ items: [ImportItem]) { self.items = items.makeIterator() }

    mutating func next() -> ImportItem? { items.next() }
}

internal import Crypto
internal import KMS
internal import Keyring
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// The value that applications get from a secret or a parameter. Loading it does not count as a read.
struct CurrentValue {
    /// Identifies a secret or a parameter by its row.
    struct Row: Hashable, Sendable {
        let isParameter: Bool
        let key: [UInt8]
    }

    /// The layers of encoding that a search removes from each JSON member, or from a value without members.
    static let decodingDepth = 2

    /// A secret's name, or `ssm:` and a parameter's name.
    let name: String
    let arn: String
    /// Nil if its KMS key is deleted. A disabled key still decrypts.
    let value: SecretBytes?
    /// Nil for a parameter.
    var record: SecretRecord?
    /// The ARN of the caller who wrote the value, if it is known.
    var author: String?

    func isWritten(bySession name: String) -> Bool {
        author.map { $0.contains(":assumed-role/") && $0.hasSuffix("/" + name) } == true
    }

    var fields: [ValueField] { value.map { ValueField.all(in: $0).filter { !$0.isName } } ?? [] }

    var filter: ValueFilter {
        var texts: [SecretBytes] = []
        for field in fields { field.text.forEachDecoding(depth: Self.decodingDepth) { text, _ in texts.append(text) } }
        return ValueFilter(texts)
    }
}

extension ExposureQueries {
    /// Returns nil if the row is gone, or is a secret that is deleted or has no current version.
    func currentValue(at row: CurrentValue.Row) throws -> CurrentValue? {
        guard !row.isParameter else { return try currentParameter(at: row.key) }
        guard let record = try store.environment.read({ txn in try store.secrets.record(row: row.key, in: txn) }),
            case .success(let stored) = try store.secrets.value(at: SecretAddress(key: record.key), VersionSelector())
        else { return nil }
        let generation = KeyGeneration(reference: stored.value.keyReference)
        let material = try store.environment.read { txn in
            try generation.flatMap { try store.kms.material($0, in: txn) }
        }
        let value =
            generation != nil && material == nil
            ? nil : try store.secrets.valueCipher.plaintext(of: stored, under: material)
        return CurrentValue(
            name: record.name.rawValue, arn: store.secrets.arn(of: record).description, value: value, record: record,
            author: record.version(labelled: .current)?.author)
    }

    private func currentParameter(at key: [UInt8]) throws -> CurrentValue? {
        try store.environment.read { txn in
            guard let id = try store.parameters.id(at: key, in: txn),
                let version = try store.parameters.decryptedCurrentVersion(of: id, in: txn)
            else { return nil }
            return CurrentValue(
                name: "ssm:" + id.name.path, arn: id.arn(in: store.scope), value: version.value, author: version.author)
        }
    }
}

extension String {
    /// A name up to and including its last slash.
    var folder: Substring { lastIndex(of: "/").map { self[...$0] } ?? "" }
}

internal import Crypto
internal import Keyring
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// A secret or a parameter with the plaintext of all its versions. Loading it does not count as a read.
struct ValueHistory {
    struct Version {
        /// A secret's version ID, or a parameter's version number.
        let id: String
        let createdAt: Timestamp
        let labels: [String]
        /// Whether a read that names no version returns this one.
        let isCurrent: Bool
        var isStringList = false
        /// Nil if the version's KMS key is deleted. A disabled key still decrypts.
        let value: SecretBytes?

        var isPrevious: Bool { labels.contains(StagingLabel.previous.rawValue) }
        var isPending: Bool { labels.contains(StagingLabel.pending.rawValue) }
    }

    let arn: String
    let account: AccountID
    /// A secret's name, or `ssm:` and a parameter's name.
    let name: String
    /// Oldest first.
    var versions: [Version]
    /// Nil unless this is a read-only replica.
    var primaryRegion: String?
    var isScheduledForDeletion = false
    /// Loaded only to judge an exposure.
    var logins = LoginHistory()
}

extension ValueHistory {
    init(_ record: SecretRecord, in store: StateStore, _ txn: borrowing ReadTransaction) throws {
        let secret = try store.secrets.loadWholeSecret(record, in: txn)
        let versions = try secret.record.versions.map {
            Version(
                id: $0.id.rawValue, createdAt: $0.createdAt, labels: $0.labels.map(\.rawValue),
                isCurrent: $0.labels.contains(.current), value: try secret.plaintext(of: $0.id, with: store.keyring))
        }
        self.init(
            arn: secret.arn.description, account: record.account, name: record.name.rawValue, versions: versions,
            primaryRegion: try store.secrets.primaryRegion(of: record, in: txn),
            isScheduledForDeletion: record.deletion != nil)
    }

    init(_ parameter: DecryptedParameter, in scope: ARNScope) {
        let versions = parameter.versions.map {
            Version(
                id: String($0.number), createdAt: $0.createdAt, labels: $0.labels,
                isCurrent: $0.number == parameter.versions.last?.number, isStringList: $0.isStringList, value: $0.value)
        }
        self.init(
            arn: parameter.id.arn(in: scope), account: parameter.id.account, name: "ssm:" + parameter.id.name.path,
            versions: versions, primaryRegion: parameter.primaryRegion)
    }
}

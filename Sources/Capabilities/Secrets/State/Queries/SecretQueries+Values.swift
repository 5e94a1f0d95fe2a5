import ByteCodec
package import Keyring
import LMDB
package import State

/// The metadata that a read returns about a version, apart from its value.
package struct StoredVersion: Equatable, Sendable {
    package var arn: SecretARN
    package var versionID: VersionID
    /// The version's staging labels, sorted.
    package var labels: [StagingLabel]
    package var createdAt: Timestamp
    package var kind: ValueKind
    /// The secret's KMS key setting; nil for the default key.
    package var kmsKeyID: String?
    /// Whether ``kmsKeyID`` named a KMS key when it was set. If not, the default key encrypts the secret's values.
    package var hasOwnKey = false
    /// Identifies the key that the value is encrypted under.
    package var keyReference: String
    /// The stored last-access days, for ``AccessRecorder``.
    package var secretLastAccessedDay: UTCDay?
    package var versionLastAccessedDay: UTCDay?
    /// See ``SecretRecord/areValuesWithheld``.
    var isWithheld = false
    /// The primary's region if the secret is a standby replica. May be nil if the owner reads under the default key.
    package var standbyPrimaryRegion: String?
}

/// A version with a copy of its value, still encrypted.
package struct StoredValue: Equatable, Sendable {
    package var version: StoredVersion
    package var value: EncryptedValue
}

/// The result of reading a value for a caller.
enum ValueLookup<Output, Denial> {
    case found(Output)
    case denied(Denial)
    case failed(StoreFailure)

    fileprivate init(_ result: Result<Output, StoreFailure>) {
        switch result {
        case .success(let output): self = .found(output)
        case .failure(let failure): self = .failed(failure)
        }
    }
}

extension SecretQueries {
    /// Returns the value of a version for the server's own use, without authorization.
    ///
    /// - Returns: The value or a failure. The checks run in this order: the secret's existence, its state, the version.
    package func value(at address: SecretAddress, _ selector: VersionSelector) throws -> Result<
        StoredValue, StoreFailure
    > {
        let lookup = try withValue(
            at: address, selector, isForOwner: true, authorize: { _ -> Never? in nil },
            then: { StoredValue(version: $0, value: EncryptedValue(copying: $1)) })
        switch lookup {
        case .found(let value): return .success(value)
        case .failed(let failure): return .failure(failure)
        }
    }

    /// Reads the value of a version for a client, as GetSecretValue does. The secret's row is decrypted once, for both
    /// authorization and the response.
    ///
    /// - Parameter isForOwner: If true, a secret without a resource policy is read without authorization.
    /// - Parameter authorize: Receives the secret's access-control attributes in this snapshot, or nil if there is no
    ///   such secret. Up to that point both cases take equally long, because another secret is read in place of a
    ///   missing one. Returns nil to allow.
    /// - Parameter body: Receives the value in place in the snapshot, without a copy.
    func withValue<Output, Denial>(
        at address: SecretAddress, _ selector: VersionSelector, isForOwner: Bool,
        authorize: (SecretAccessAttributes?) -> Denial?,
        then body: (StoredVersion, LentValue) -> Output
    ) throws -> ValueLookup<Output, Denial> {
        try store.environment.read { txn in
            guard
                let selectedVersion = try selection(
                    row: StateKeys.secret(address.key).span.bytes, selector, expecting: address.key.name, in: txn)
            else {
                // Reads another secret instead, so that the timing does not reveal that this one is missing.
                let decoy = try firstSecretRow(in: txn).flatMap {
                    try selection(row: $0.span.bytes, selector, expecting: nil, in: txn)
                }
                if let decoy { _ = try self.accessAttributes(of: decoy.head, in: txn) }
                if let denial = authorize(nil) { return .denied(denial) }
                return .failed(.secretNotFound)
            }
            let isRequestedSecret =
                selectedVersion.head.key == address.key
                && (address.suffix == nil || address.suffix == selectedVersion.head.suffix)
            if isRequestedSecret, isForOwner,
                try !store.tables.policies.raw.contains(
                    StateKeys.number(selectedVersion.head.number).span.bytes, in: txn)
            {
                // The policy of the primary's key binds the owner too. Only an older version of a secret without a
                // key of its own can be under a customer's key.
                let head = selectedVersion.head
                let needsPrimary = head.hasOwnKey || selector.id != nil || selector.label != nil
                let primary = needsPrimary ? try primary(of: head, in: txn) : nil
                let region = primary?.isRuleReplica == true ? primary?.region : nil
                return ValueLookup(try withValue(of: selectedVersion, selector, primaryRegion: region, in: txn, body))
            }
            let attributes = try self.accessAttributes(of: selectedVersion.head, in: txn)
            if let denial = authorize(isRequestedSecret ? attributes : nil) { return .denied(denial) }
            guard isRequestedSecret else { return .failed(.secretNotFound) }
            return ValueLookup(
                try withValue(
                    of: selectedVersion, selector, primaryRegion: attributes.standbyPrimaryRegion, in: txn, body))
        }
    }

    func selection(
        row key: RawSpan, _ selector: VersionSelector, expecting name: SecretName?, in txn: borrowing ReadTransaction
    ) throws -> VersionSelection? {
        let table = store.tables.secrets
        guard let sealedRow = try table.raw.get(key, in: txn) else { return nil }
        var selection: VersionSelection?
        try store.keyring.withOpenRecord(sealedRow, table: table.name, key: key) { row in
            selection = try store.decode(table) { try VersionSelection(decoding: row, selector, expecting: name) }
        }
        return selection
    }

    private func withValue<Output>(
        of selection: VersionSelection, _ selector: VersionSelector, primaryRegion: String?,
        in txn: borrowing ReadTransaction,
        _ body: (StoredVersion, LentValue) -> Output
    ) throws -> Result<Output, StoreFailure> {
        let head = selection.head
        let table = store.tables.values
        guard head.deletion == nil else { return .failure(.secretMarkedForDeletion) }
        guard let version = try selection.version ?? deprecatedVersion(selector.id, of: head, in: txn) else {
            return .failure(selector.id.map { .versionNotFound($0) } ?? .labelNotFound(selector.label ?? .current))
        }
        if let label = selector.label, !version.labels.contains(label) { return .failure(.labelNotOnVersion) }
        guard let row = try table.raw.get(StateKeys.number(version.valueNumber).span.bytes, in: txn) else {
            throw StoreError.corrupted(table: table.name)
        }
        return try store.decode(table) {
            try ValueRow.withValue(in: row) { value in
                let storedVersion = StoredVersion(
                    arn: arn(of: head), versionID: version.id, labels: version.labels, createdAt: version.createdAt,
                    kind: version.kind,
                    kmsKeyID: head.kmsKeyID, hasOwnKey: head.hasOwnKey, keyReference: value.keyReference,
                    secretLastAccessedDay: head.lastAccessedDay, versionLastAccessedDay: version.lastAccessedDay,
                    isWithheld: head.areValuesWithheld, standbyPrimaryRegion: primaryRegion)
                return .success(body(storedVersion, value))
            }
        }
    }

    private func deprecatedVersion(_ id: VersionID?, of head: SecretRecord, in txn: borrowing ReadTransaction) throws
        -> SecretVersion?
    {
        guard let id else { return nil }
        var record = head
        try load(id, into: &record, in: txn)
        return record.version(id)
    }
}

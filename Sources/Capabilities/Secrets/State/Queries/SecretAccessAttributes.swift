internal import ByteCodec
package import Crypto
package import LMDB
package import State

/// The attributes of a secret that, together with the caller's own policies, determine access to it.
package struct SecretAccessAttributes: Equatable, Sendable {
    package var arn: SecretARN
    /// The region in which the secret can be changed.
    package var primaryRegion: String
    package var type: String?
    package var tags: [Tag]
    /// The text of the resource policy.
    package var policy: String?
    package var rotationFunction: String?
    /// Whether the secret is a replica under a standby rule, so that policies must also allow access to its primary.
    package var isRuleReplica = false

    package var standbyPrimaryRegion: String? { isRuleReplica ? primaryRegion : nil }

    package init(
        arn: SecretARN, primaryRegion: String, type: String?, tags: [Tag], policy: String?, rotationFunction: String?
    ) {
        self.arn = arn
        self.primaryRegion = primaryRegion
        self.type = type
        self.tags = tags
        self.policy = policy
        self.rotationFunction = rotationFunction
    }

    /// A hash of the mutable attributes: an authorization decision stays valid for as long as it is unchanged. `apply`
    /// compares it, so its encoding must never change.
    package var fingerprint: Digest {
        var writer = HashingWriter()
        writer.write(primaryRegion)
        writer.write(optional: type) { $0.write($1) }
        writer.write(list: tags) { $0.write($1) }
        writer.write(optional: policy) { $0.write($1) }
        if let rotationFunction { writer.write(rotationFunction) }
        return writer.hasher.finalize()
    }
}

private struct HashingWriter: ByteWriter {
    var hasher = SHA256Hasher()

    mutating func write(raw bytes: RawSpan) { hasher.update(bytes) }
}

extension SecretQueries {
    /// Returns a secret's access-control attributes and its resource policy, or nil if there is no such secret.
    ///
    /// If the secret does not exist, another one is read instead, so that a denied caller cannot tell from the timing
    /// whether it exists.
    package func accessAttributes(of address: SecretAddress) throws -> SecretAccessAttributes? {
        try recordAndAttributes(at: address)?.attributes
    }

    typealias RecordAndAttributes = (record: SecretRecord, attributes: SecretAccessAttributes)

    /// Like ``accessAttributes(of:)``, but also returns their record, without its description and versions.
    func recordAndAttributes(at address: SecretAddress) throws -> RecordAndAttributes? {
        try store.environment.read { txn in
            let requestedRecord = try selection(
                row: StateKeys.secret(address.key).span.bytes, VersionSelector(), expecting: address.key.name, in: txn)?
                .head
            guard
                let loadedRecord = try requestedRecord
                    ?? firstSecretRow(in: txn).flatMap({
                        try selection(row: $0.span.bytes, VersionSelector(), expecting: nil, in: txn)?.head
                    })
            else {
                return nil
            }
            let attributes = try accessAttributes(of: loadedRecord, in: txn)
            return requestedRecord?.key == address.key
                && (address.suffix == nil || address.suffix == loadedRecord.suffix)
                ? (loadedRecord, attributes) : nil
        }
    }

    package func accessAttributes(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> SecretAccessAttributes
    {
        let policy = try store.open(store.tables.policies, key: StateKeys.number(record.number).span.bytes, in: txn)
        let primary = try primary(of: record, in: txn)
        var attributes = SecretAccessAttributes(
            arn: arn(of: record), primaryRegion: primary?.region ?? store.scope.region,
            type: record.type, tags: record.tags ?? [],
            policy: policy.map { String(decoding: $0, as: UTF8.self) }, rotationFunction: nil)
        attributes.isRuleReplica = primary?.isRuleReplica == true
        for observer in observers { try observer.addPolicyAttributes(&attributes, of: record, in: store, txn) }
        return attributes
    }

    /// The secret's primary region, if that is not this region.
    package func primaryRegion(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> String?
    {
        try primary(of: record, in: txn)?.region
    }

    func primary(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> RemotePrimary? {
        for observer in observers {
            if let primary = try observer.primary(of: record, in: store, txn) { return primary }
        }
        return nil
    }

    func firstSecretRow(in txn: borrowing ReadTransaction) throws -> [UInt8]? {
        var row: [UInt8]?
        try store.tables.secrets.raw.forEach(in: txn) { key, _ in
            row = key.withUnsafeBytes { [UInt8]($0) }
            return .stop
        }
        return row
    }

    /// Whether any secret has a resource policy, as of the returned `appliedIndex`.
    package func hasResourcePolicies() throws -> (exist: Bool, appliedIndex: UInt64) {
        try store.environment.read { txn in
            (try !store.tables.policies.raw.isEmpty(in: txn), try store.position(in: txn).appliedIndex)
        }
    }
}

extension Transition {
    /// Implements ``StateCommand/resourceFingerprint(in:_:)`` for commands that change a secret of the mutation's
    /// account.
    package func accessFingerprint(ofSecret name: SecretName?, in txn: borrowing WriteTransaction) throws -> Digest? {
        guard let name, let record = try store.secrets.record(SecretKey(account: mutation.account, name: name), in: txn)
        else {
            return nil
        }
        return try permitFingerprint(of: record, in: txn)
    }

    /// Returns the fingerprint that the mutation's permit must have.
    func permitFingerprint(of record: SecretRecord, in txn: borrowing WriteTransaction) throws -> Digest {
        if mutation.isRestoration { return Digest(revisionOf: record.reference, changedAt: record.changedAt) }
        let fingerprint = try store.secrets.accessAttributes(of: record, in: txn).fingerprint
        // A write that a ``ValueGuard`` has checked also requires the version that it was compared with.
        guard mutation.level >= .v0_14, mutation.permit?.resourceFingerprint != fingerprint,
            let current = record.version(labelled: .current)
        else { return fingerprint }
        return fingerprint.including(currentVersion: current.id)
    }
}

extension Digest {
    /// `apply` compares this hash, so its encoding must never change.
    func including(currentVersion: VersionID) -> Digest {
        var writer = HashingWriter()
        withUnsafeBytes { writer.write(raw: $0.bytes) }
        writer.write(currentVersion.rawValue)
        return writer.hasher.finalize()
    }
}

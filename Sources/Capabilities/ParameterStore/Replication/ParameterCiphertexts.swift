internal import API
internal import KMS
internal import LMDB
internal import State

/// Tells KMS which ciphertexts belong to standby replicas. A read without decryption returns a KMS ciphertext, which
/// the caller may keep for longer than the version or the parameter exists.
final class ParameterCiphertexts: CiphertextSource {
    private let store: StateStore

    init(store: StateStore) { self.store = store }

    func everySecond() {}

    func resource(encryptedWith context: EncryptionContext) -> ResourceKey? { parameterID(in: context)?.resource }

    func replica(of ciphertext: [UInt8]?, context: EncryptionContext) throws -> ReplicaCiphertext? {
        guard let id = parameterID(in: context) else { return nil }
        return try store.environment.read { txn -> ReplicaCiphertext? in
            let record = try store.parameters.parameter(id, in: txn)
            if let record, let region = try store.parameters.primaryRegion(of: record, in: txn) {
                let withheld = record.withheldVersions
                guard let version = try version(of: ciphertext, in: record, txn) else {
                    return ReplicaCiphertext(primaryRegion: region, status: withheld.isEmpty ? .superseded : .withheld)
                }
                return ReplicaCiphertext(
                    primaryRegion: region, status: withheld.contains(version.number) ? .withheld : .readable,
                    keyName: version.settings.keyID)
            }
            guard let region = try store.parameters.primaryRegion(ofName: id, in: txn) else { return nil }
            // A local parameter may have taken the name of a deleted replica, so only its own values are exempt.
            if let record, try version(of: ciphertext, in: record, txn) != nil { return nil }
            return ReplicaCiphertext(primaryRegion: region, status: .replicaAbsent)
        }
    }

    private func version(of ciphertext: [UInt8]?, in record: ParameterRecord, _ txn: borrowing ReadTransaction)
        throws -> ParameterVersion?
    {
        guard let ciphertext else { return record.currentVersion }
        for number in record.retainedVersions.reversed() {
            let version = try store.parameters.version(number, of: record, in: txn)
            if version?.value.ciphertext == ciphertext { return version }
        }
        return nil
    }

    /// Ignores the case of the context's key, since an access query has it in lower case.
    private func parameterID(in context: EncryptionContext) -> ParameterID? {
        guard context.pairs.count == 1, let pair = context.pairs.first,
            pair.key.rawValue.uppercased() == EncryptionContext.parameterKey, let id = ParameterID(arn: pair.value)
        else { return nil }
        return id.arn(in: store.scope) == pair.value ? id : nil
    }
}

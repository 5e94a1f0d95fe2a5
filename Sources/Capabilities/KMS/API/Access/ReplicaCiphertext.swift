package import API
package import State

/// The component of a service that returns its values as KMS ciphertexts, which callers can pass to KMS themselves.
///
/// A ciphertext decrypts only with its own encryption context, so the context reliably identifies the resource.
package protocol CiphertextSource: Component {
    /// Returns the resource whose values have this context, whether or not it exists.
    func resource(encryptedWith context: EncryptionContext) -> ResourceKey?

    /// - Parameter ciphertext: Nil stands for the resource's current value.
    /// - Returns: Nil unless the ciphertext may be that of a standby replica.
    func replica(of ciphertext: [UInt8]?, context: EncryptionContext) throws -> ReplicaCiphertext?
}

/// What a standby knows about a ciphertext of one of its replicas.
package struct ReplicaCiphertext {
    package enum Status {
        /// The replica serves the value.
        case readable
        /// The replica refuses reads for lack of a usable key.
        case withheld
        /// The replica has dropped the version, or has encrypted it again.
        case superseded
        /// No replica has the name now, but one may have had it.
        case replicaAbsent
    }

    let primaryRegion: String
    let status: Status
    /// The `KeyId` of the version that has the ciphertext.
    let keyName: String?

    package init(primaryRegion: String, status: Status, keyName: String? = nil) {
        self.primaryRegion = primaryRegion
        self.status = status
        self.keyName = keyName
    }
}

/// The limits that a replica's primary sets for decrypting a ciphertext directly with KMS.
package struct ReplicaRestriction {
    package static let withheldReason =
        "The ciphertext belongs to a standby replica whose primary's KMS key is unusable, or has no counterpart here."

    package let primaryKeys: PrimaryKeys
    /// Whether every caller is refused.
    package let isWithheld: Bool
}

extension Services {
    /// - Parameter ciphertext: Nil stands for the current value of the resource that `context` names.
    /// - Returns: Nil unless the ciphertext is that of a standby replica.
    package func replicaRestriction(on ciphertext: [UInt8]?, context: EncryptionContext, under key: LoadedKey)
        throws(APIError) -> ReplicaRestriction?
    {
        guard let source = standbySources.ciphertexts,
            let replica = try state.store.runQuery({ _ in try source.replica(of: ciphertext, context: context) }),
            let primaryKeys = try primaryKeys(
                matching: key, in: replica.primaryRegion, named: replica.keyName,
                includesHistory: replica.status != .readable)
        else { return nil }
        switch replica.status {
        case .withheld: return ReplicaRestriction(primaryKeys: primaryKeys, isWithheld: true)
        // The key has never matched one of the primary, so it has encrypted no replica.
        case .replicaAbsent where primaryKeys.keys.isEmpty: return nil
        case .readable, .superseded, .replicaAbsent:
            return ReplicaRestriction(primaryKeys: primaryKeys, isWithheld: primaryKeys.areUnusable)
        }
    }
}

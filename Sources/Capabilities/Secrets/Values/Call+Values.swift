package import API
internal import Access
internal import AuditRecords
package import Crypto
internal import JSON
internal import Keyring
internal import Logging
internal import Policies
package import State

/// A decrypted value. It lives only for the duration of one call.
package struct DecryptedValue: Sendable {
    package let stored: StoredVersion
    package let bytes: SecretBytes
}

/// The only path by which a value reaches a client. All of it runs in the body of
/// ``Authorizer/read(_:_:discarding:_:)``.
///
/// This hot path normally takes no shared lock, and makes about ten allocations: each event loop has its own caches,
/// keyring slot and LMDB transaction (`PerThread`, `SharedCache`), and rows are decrypted on the stack. No row, data
/// key or decision is cached, so a rarely read secret costs the same as a popular one.
extension Call {
    /// The resource whose pending changes a read of the secret `id` must wait for.
    package func key(ofSecret id: String) -> ResourceKey? { (try? target(id))?.address?.key.resource }

    /// Decrypts a value, if GetSecretValue would return it to the caller.
    package func value(ofSecret id: String, _ selector: VersionSelector, _ permissions: CallerPermissions)
        throws(APIError)
        -> DecryptedValue
    {
        try readValue(try target(id), id: id, selector, permissions) { stored, value, material in
            DecryptedValue(
                stored: stored,
                bytes: try store.secrets.valueCipher.plaintext(of: value, for: stored.context, under: material))
        }
    }

    /// Looks up a value, authorizes the caller against the secret's tags and policy from the same snapshot, checks
    /// access to its KMS key, and records the read.
    ///
    /// - Parameter decrypt: Receives the value in place in that snapshot, without a copy.
    func readValue<Output>(
        _ target: SecretTarget, id: String, _ selector: VersionSelector, _ permissions: CallerPermissions,
        with decrypt: (StoredVersion, LentValue, KeyMaterial?) throws -> Output
    ) throws(APIError) -> Output {
        func require(_ resource: Resource) throws(APIError) {
            try AccessCheck(self, permissions, on: resource, selector.conditions).require(.getSecretValue)
        }
        let isRoot = principal.isSignedWithRootKey
        guard let address = target.address else {
            if !isRoot { try require(.secret(target, id: id)) }
            throw .secretNotFound
        }
        // Only the secret's resource policy can restrict its account's root.
        let isOwner = isRoot && address.key.account == account
        func denial(for attributes: SecretAccessAttributes?) -> APIError? {
            if isOwner, attributes == nil { return nil }
            do throws(APIError) {
                try authorizeSecret(about: attributes, at: address, id: id, by: require)
                return nil
            } catch {
                return error
            }
        }
        let checkItem = try items.prepareCheck(of: ItemSelector(.secret, address.key.resource))
        let lookup = try withAPIErrors { () throws(StateFailure) in
            try services.state.query { store in
                try store.secrets.withValue(at: address, selector, isForOwner: isOwner, authorize: denial) {
                    stored, value in
                    Result { () throws(APIError) in
                        try checkItem?()
                        return try decryptAndRecord(stored) { try decrypt(stored, value, $0) }
                    }
                }
            }
        }
        switch lookup {
        case .found(let output): return try output.get()
        case .denied(let error): throw error
        case .failed(let failure):
            try checkItem?()
            throw APIError(failure)
        }
    }

    /// Decrypts the value if the caller may use the version's KMS key. Records the read as an access date and in the
    /// call's audit record.
    private func decryptAndRecord<Output>(_ stored: StoredVersion, with decrypt: (KeyMaterial?) throws -> Output)
        throws(APIError)
        -> Output
    {
        let material = try material(of: stored)
        let output: Output
        do { output = try decrypt(material) } catch { throw reportDecryptionFailure(error) }
        // Otherwise no rotated login, and no administrator's, would ever look unused.
        if let claim = principal.runnerClaim, Session.RunnerClaim.isDailyCheck(number: claim.number) {
            state.audit?.add { $0.add(.detail, AuditField.dailyCheckDetail) }
        } else {
            services.state.accessRecorder.record(stored, at: now)
        }
        state.audit?.add { $0.add(reading: stored) }
        return output
    }

    private func reportDecryptionFailure(_ error: any Error) -> APIError {
        services.state.logger.error("a stored value does not decrypt", metadata: ["error": "\(error)"])
        store.suspectDamage()
        return .stateDamaged
    }
}

extension Authorizer {
    /// Reads a value for any other operation, so that all reads are authorized like GetSecretValue.
    package func value(ofSecret id: String, _ selector: VersionSelector, _ call: Call) throws(APIError) -> Reply<
        DecryptedValue
    > {
        let call = try call.addressing(id)
        return try read(try call.target(id).address?.key.resource, call) { call, permissions throws(APIError) in
            try call.value(ofSecret: id, selector, permissions)
        }
    }
}

package import API
internal import Access
internal import AuditRecords
package import Crypto
internal import JSON
internal import Keyring
internal import Logging
internal import Policies
package import State

/// A value in the clear. It lives for the length of one call.
package struct OpenValue: Sendable {
    package let stored: StoredVersion
    package let bytes: SecretBytes
}

/// The one way of a value to a client. All of it runs in the body of ``Authorizer/read(_:_:discarding:_:)``.
extension Call {
    /// Whose pending changes a read of that secret waits for.
    package func key(ofSecret id: String) -> ResourceKey? { (try? target(id))?.address?.key.resource }

    /// Decrypts a value for a caller whom GetSecretValue would give it.
    package func value(ofSecret id: String, _ selector: VersionSelector, _ rights: CallerRights) throws(APIError) -> OpenValue {
        try open(try target(id), id: id, selector, rights) { stored, value, material in
            OpenValue(stored: stored, bytes: try store.valueCipher.plaintext(of: value, for: stored.context, under: material))
        }
    }

    /// Looks a value up, decides by the tags and the policy that its secret has in the same snapshot, asks its KMS key, and records the read.
    ///
    /// - Parameter decrypt: Gets the value where it lies in that snapshot.
    func open<Output>(
        _ target: SecretTarget, id: String, _ selector: VersionSelector, _ rights: CallerRights,
        with decrypt: (StoredVersion, LentValue, KeyMaterial?) throws -> Output
    ) throws(APIError) -> Output {
        func require(_ resource: Resource) throws(APIError) {
            try AccessCheck(self, rights, on: resource) { selector.condition($0) }.require(.getSecretValue)
        }
        let isRoot = principal.hasRootKey
        guard let address = target.address else {
            if !isRoot { try require(.secret(target, id: id)) }
            throw .secretNotFound
        }
        // Nothing but a policy of the secret's own can keep the root of its account from it.
        let isOwner = isRoot && address.key.account == account
        var refusal: APIError?
        let found = try awsErrors { () throws(StateFailure) in
            try services.state.query { store in
                try store.withValue(at: address, selector, isForOwner: isOwner) { protection in
                    if isOwner, protection == nil { return true }
                    do throws(APIError) { try decide(about: protection, at: address, id: id, by: require) } catch { refusal = error }
                    return refusal == nil
                } then: { stored, value in
                    Result { () throws(APIError) in try read(stored) { try decrypt(stored, value, $0) } }
                }
            }
        }
        switch found {
        case .success(let output): return try output.get()
        case .failure(let failure): throw refusal ?? APIError(failure)
        }
    }

    /// Decrypts if the version's KMS key lets the caller, and records the read: its day, and in the call's audit record.
    private func read<Output>(_ stored: StoredVersion, with decrypt: (KeyMaterial?) throws -> Output) throws(APIError) -> Output {
        let material = try material(of: stored)
        let output: Output
        do { output = try decrypt(material) } catch { throw cannotDecrypt(error) }
        services.state.accessRecorder.record(stored, at: now)
        state.audit?.add { $0.add(reading: stored) }
        return output
    }

    private func cannotDecrypt(_ error: any Error) -> APIError {
        services.state.logger.error("a stored value does not decrypt", metadata: ["error": "\(error)"])
        store.suspectDamage()
        return .stateDamaged
    }
}

extension Authorizer {
    /// How every other operation gets a value, so that all are decided as GetSecretValue is.
    package func value(ofSecret id: String, _ selector: VersionSelector, _ call: Call) throws(APIError) -> Reply<OpenValue> {
        try read(try call.target(id).address?.key.resource, call) { call, rights throws(APIError) in try call.value(ofSecret: id, selector, rights) }
    }
}

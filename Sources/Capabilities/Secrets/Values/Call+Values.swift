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
    package let stored: StoredValue
    package let bytes: SecretBytes
}

/// The one way of a value to a client. All of it runs in the body of ``Authorizer/read(_:_:discarding:_:)``.
extension Call {
    /// Whose pending changes a read of that secret waits for.
    package func key(ofSecret id: String) -> ResourceKey? { (try? target(id))?.address?.key.resource }

    /// Decrypts a value for a caller whom GetSecretValue would give it.
    package func value(ofSecret id: String, _ selector: VersionSelector, _ rights: CallerRights) throws(APIError) -> OpenValue {
        let stored = try allowedValue(of: try target(id), id: id, selector, rights)
        let material = try material(of: stored)
        do throws(KeyringError) {
            let bytes = try store.valueCipher.plaintext(of: stored, under: material)
            noteRead(of: stored)
            return OpenValue(stored: stored, bytes: bytes)
        } catch { throw cannotDecrypt(error) }
    }

    /// Decrypts a value of ``allowedValue(of:id:_:_:)`` straight into an answer, if its KMS key lets the caller.
    func write(_ stored: StoredValue, to json: inout JSONWriter) throws(APIError) {
        let material = try material(of: stored)
        do { try store.valueCipher.write(stored, under: material, to: &json) } catch { throw cannotDecrypt(error) }
        noteRead(of: stored)
    }

    /// Looks a value up, and decides by the tags and the policy that its secret has in the same snapshot.
    func allowedValue(of target: SecretTarget, id: String, _ selector: VersionSelector, _ rights: CallerRights) throws(APIError) -> StoredValue {
        func require(_ resource: Resource) throws(APIError) {
            try AccessCheck(self, rights, on: resource) { selector.condition($0) }.require(.getSecretValue)
        }
        let isRoot = principal.hasRootKey
        guard let address = target.address else {
            if !isRoot { try require(.secret(target, id: id)) }
            throw .secretNotFound
        }
        var refusal: APIError?
        let found = try awsErrors { () throws(StateFailure) in
            try services.state.query { store in
                try store.value(at: address, selector) { protection in
                    // Nothing but a policy of the secret's own can keep the root of its account from it.
                    if isRoot, address.key.account == account, protection?.policy == nil { return true }
                    do throws(APIError) { try decide(about: protection, at: address, id: id, by: require) } catch { refusal = error }
                    return refusal == nil
                }
            }
        }
        switch found {
        case .success(let stored): return stored
        case .failure(let failure): throw refusal ?? APIError(failure)
        }
    }

    /// Records the read: its day, and in the call's audit record.
    private func noteRead(of stored: StoredValue) {
        services.state.accessRecorder.record(stored, at: now)
        state.audit?.add { $0.add(reading: stored) }
    }

    private func cannotDecrypt(_ error: any Error) -> APIError {
        services.state.logger.error("a stored value does not decrypt", metadata: ["error": "\(error)"])
        return .cannotDecrypt
    }
}

extension Authorizer {
    /// How every other operation gets a value, so that all are decided as GetSecretValue is.
    package func value(ofSecret id: String, _ selector: VersionSelector, _ call: Call) throws(APIError) -> Reply<OpenValue> {
        try read(try call.target(id).address?.key.resource, call) { call, rights throws(APIError) in try call.value(ofSecret: id, selector, rights) }
    }
}

package import API
internal import Access
package import Crypto
internal import KMS
package import Keyring
package import State

/// Encrypts one version of a secret under the secret's key, for a caller who may use that key.
package struct SecretWriter: Sendable {
    private let address: SecretAddress
    private let secret: SecretReference
    private let version: VersionID
    private var encryption: (key: LoadedKey, material: KeyMaterial)?

    /// - Parameter record: Only the record's head needs to be loaded.
    init(of record: SecretRecord, at address: SecretAddress, version: VersionID, _ call: Call) throws(APIError) {
        self.address = address
        self.secret = record.reference
        self.version = version
        if record.hasOwnKey, let name = record.kmsKeyID {
            encryption = try call.encryption(under: name, for: call.arn(of: record), version)
        } else {
            try call.checkDefaultKeyAccess(keyID: record.kmsKeyID, of: record.account)
        }
    }

    /// Encrypts the value, and proposes a command that carries the new version. `command` is called again, with the
    /// value encrypted anew, if the secret is replaced by another of the same name in the meantime.
    package func write(
        _ value: (kind: ValueKind, bytes: SecretBytes), _ call: Call,
        _ command: @escaping @Sendable (SecretReference, NewVersion) -> Command
    ) throws(APIError) -> Reply<Outcome> {
        let store = call.store
        let now = call.now
        let author = call.principal.arn
        return try call.withAPIErrors { () throws(StateFailure) in
            try call.state.relying(on: encryption?.key).change(address, knownReference: secret) { secret in
                let arn = store.scope.arn(account: address.key.account, secret)
                return command(
                    secret,
                    store.secrets.valueCipher.newVersion(
                        version, value, of: arn, at: now, under: encryption?.material, by: author))
            }
        }
    }
}

extension Call {
    /// Creates a writer optimistically from this node's local state, since `apply` detects a changed secret or key.
    /// Only if that fails does it wait for the latest state and try again.
    package func writer(of target: SecretTarget, version: VersionID) throws(APIError) -> Reply<SecretWriter> {
        let address = try address(target)
        let authorizedRecord = resource.as(SecretResource.self).flatMap {
            $0.target.address == address ? $0.record : nil
        }
        if address.key.account == account, let head = try? authorizedRecord ?? store.secrets.head(at: address),
            let writer = try? SecretWriter(of: head, at: address, version: version, self)
        {
            return .now(writer)
        }
        return try whenCurrent().flatMap { call throws(APIError) in
            try call.requireLive(target).map { record throws(APIError) in
                try SecretWriter(of: record, at: address, version: version, call)
            }
        }
    }
}

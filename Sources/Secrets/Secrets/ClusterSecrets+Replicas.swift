internal import Keyring
package import OpenSSL
package import SecretStore

/// Secrets that come from another region. Their values are open only between the two nodes that pass them on.
extension ClusterSecrets {
    /// Encrypts what was delivered, under the keys of this cluster and for the replica's own ARN.
    package func replica(of copy: SecretCopy<SecretBytes>) -> SecretCopy<ReplicaValue> {
        let arn = store.scope.arn(account: copy.account, copy.secret)
        return copy.mapValues { version, value in
            let new = NewVersion(version.id, (version.kind, value), of: arn, at: version.createdAt, keyring: store.keyring)
            return ReplicaValue(value: new.value, fingerprint: new.fingerprint)
        }
    }
}

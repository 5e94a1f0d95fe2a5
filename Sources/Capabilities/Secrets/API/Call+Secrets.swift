package import API
internal import Access
internal import Crypto
internal import Keyring
package import State

/// The parsed form of a `SecretId`, before any lookup.
package enum SecretTarget: Sendable {
    case local(SecretAddress)
    /// The secret did not exist when the call was authorized. A secret created since then must not be used, because the
    /// authorization did not cover it.
    case missing(SecretAddress)
    /// A secret that cannot be in this cluster, because its ARN names another region or partition.
    case otherRegion

    /// Nil for a secret in another region or partition.
    package var address: SecretAddress? {
        switch self {
        case .local(let address), .missing(let address): address
        case .otherRegion: nil
        }
    }
}

/// Secret access for operations: wraps ``AccountView`` and converts failures to AWS's errors.
extension Call {
    /// Reads a `SecretId` (behaviour 2.2).
    ///
    /// - Throws: The "Invalid name." ValidationException for text that is neither a name nor a secret's ARN.
    package func target(_ secretID: String) throws(APIError) -> SecretTarget {
        let identifier = SecretIdentifier(secretID, in: services.scope)
        guard identifier != .invalid else { throw .invalidName }
        if let address = identifier.address(for: account) { return .local(address) }
        guard let failover, let address = SecretIdentifier(secretID, in: failover.scope).address(for: account) else {
            return .otherRegion
        }
        return .local(address)
    }

    package func arn(of secret: SecretRecord) -> SecretARN { services.state.store.secrets.arn(of: secret) }

    /// Returns the secret, even if it is scheduled for deletion. `withDeprecated` also loads its unlabelled versions.
    package func find(_ target: SecretTarget, withDeprecated: Bool = false) throws(APIError) -> Reply<SecretRecord?> {
        guard case .local(let address) = target else { return .now(nil) }
        return try withAPIErrors { () throws(StateFailure) in try state.find(address, withDeprecated: withDeprecated) }
    }

    /// The secret, which must exist.
    package func require(_ target: SecretTarget, withDeprecated: Bool = false) throws(APIError) -> Reply<SecretRecord> {
        let address = try address(target)
        return try withAPIErrors { () throws(StateFailure) in try state.require(address, withDeprecated: withDeprecated)
        }
    }

    /// Returns this call once `LastAccessedDate` is up to date for its secret, or for all secrets if it names none. A
    /// stale read does not wait.
    package func withAccessDates() -> Reply<Call> {
        guard staleRead == nil else { return .now(self) }
        let key = resource.as(SecretResource.self)?.target.address?.key
        return state.withAccessDates(of: key).map { state in
            var call = self
            call.state = state
            return call
        }
    }

    /// The secret, which must exist and not be scheduled for deletion.
    package func requireLive(_ target: SecretTarget) throws(APIError) -> Reply<SecretRecord> {
        try require(target).map { record throws(APIError) in
            guard record.deletion == nil else { throw .markedForDeletion }
            return record
        }
    }

    /// The resource policy of the secret, which must exist and not be scheduled for deletion (behaviour 3.16).
    package func policy(_ target: SecretTarget) throws(APIError) -> Reply<StoredPolicy> {
        let address = try address(target)
        return try withAPIErrors { () throws(StateFailure) in try state.policy(address) }
    }

    /// Returns the secret's stored resource policy, and a call whose write `apply` refuses once that policy has changed.
    /// The whole call then runs again.
    package func pinningPolicy(of target: SecretTarget) throws(APIError) -> Reply<(call: Call, policy: String?)> {
        let address = try address(target)
        return try withAPIErrors { () throws(StateFailure) in
            try state.read(address.key) { store in try store.secrets.recordAndAttributes(at: address)?.attributes }
        }.map { attributes throws(APIError) in
            guard let attributes else { throw .secretNotFound }
            let fingerprint = attributes.fingerprint
            guard state.permit?.resourceFingerprint ?? fingerprint == fingerprint else { throw .accessChanged }
            var call = self
            // A root may have no permit yet. One without account revisions would mark a restoration.
            let basis = try services.authorizer.permissions(of: self).basis
            let revisions = state.permit?.accountRevisions ?? [basis]
            call.state.permit = Permit(accountRevisions: revisions, resourceFingerprint: fingerprint)
            return (call, attributes.policy)
        }
    }

    /// Resolves the secret and proposes a command on it. `command` is called again if the secret is replaced by another
    /// of the same name in the meantime.
    package func change(
        _ target: SecretTarget, _ command: @escaping @Sendable (SecretReference) -> Command
    ) throws(APIError) -> Reply<Outcome> {
        let address = try address(target)
        return try withAPIErrors { () throws(StateFailure) in try state.change(address, command) }
    }

    func address(_ target: SecretTarget) throws(APIError) -> SecretAddress {
        guard case .local(let address) = target else { throw .secretNotFound }
        return address
    }
}

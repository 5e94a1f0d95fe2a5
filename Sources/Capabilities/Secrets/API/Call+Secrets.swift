package import API
internal import Access
internal import Keyring
package import State

/// What a `SecretId` points at, before anything is looked up.
package enum SecretTarget: Sendable {
    case here(SecretAddress)
    /// It was looked for when it was decided about the call, and is not there. One that comes later was not decided about.
    case missing(SecretAddress)
    /// A secret that cannot be in this cluster: another region or partition.
    case elsewhere

    /// Nil for one that is elsewhere.
    package var address: SecretAddress? {
        switch self {
        case .here(let address), .missing(let address): address
        case .elsewhere: nil
        }
    }
}

/// What operations do with secrets: ``AccountView``, with AWS's errors.
extension Call {
    /// Reads a `SecretId` (behaviour 2.2).
    ///
    /// - Throws: The "Invalid name." ValidationException for text that is neither a name nor a secret's ARN.
    package func target(_ secretID: String) throws(APIError) -> SecretTarget {
        let identifier = SecretIdentifier(secretID, in: services.scope)
        guard identifier != .invalid else { throw .invalidName }
        return identifier.address(for: account).map { .here($0) } ?? .elsewhere
    }

    package func arn(of secret: SecretRecord) -> SecretARN { services.state.store.arn(of: secret) }

    /// The secret, scheduled for deletion or not, with its versions without labels if they are wanted.
    package func find(_ target: SecretTarget, withDeprecated: Bool = false) throws(APIError) -> Reply<SecretRecord?> {
        guard case .here(let address) = target else { return .now(nil) }
        return try awsErrors { () throws(StateFailure) in try state.find(address, withDeprecated: withDeprecated) }
    }

    /// The secret, which must exist.
    package func require(_ target: SecretTarget, withDeprecated: Bool = false) throws(APIError) -> Reply<SecretRecord> {
        let address = try address(target)
        return try awsErrors { () throws(StateFailure) in try state.require(address, withDeprecated: withDeprecated) }
    }

    /// The call, for an answer that shows `LastAccessedDate`: of its secret, or else of all. A stale read waits for nothing.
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
        return try awsErrors { () throws(StateFailure) in try state.policy(address) }
    }

    /// Proposes a command on the secret: see ``AccountView/change(_:known:_:)``.
    package func change(
        _ target: SecretTarget, _ command: @escaping @Sendable (SecretReference) -> Command
    ) throws(APIError) -> Reply<Outcome> {
        let address = try address(target)
        return try awsErrors { () throws(StateFailure) in try state.change(address, command) }
    }

    func address(_ target: SecretTarget) throws(APIError) -> SecretAddress {
        guard case .here(let address) = target else { throw .secretNotFound }
        return address
    }
}

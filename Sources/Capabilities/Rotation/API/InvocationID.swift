internal import Secrets
internal import State

/// The ID by which a runner and its function refer to an invocation, formatted as a UUID. For a rotation step it is
/// also the `RotationToken`.
struct InvocationID: CustomStringConvertible, Sendable {
    let invocationNumber: UInt64
    /// The random number of the runner's claim, which makes the ID unguessable and valid for that claim only.
    let nonce: UInt64

    /// - Returns: Nil if no runner has claimed the invocation.
    init?(_ invocation: Invocation) {
        guard let claim = invocation.claim else { return nil }
        invocationNumber = invocation.key.number
        nonce = claim.nonce
    }

    init?(_ text: String) {
        let digits = text.filter { $0 != "-" }
        guard digits.count == 32, let nonce = UInt64(digits.prefix(16), radix: 16),
            let number = UInt64(digits.suffix(16), radix: 16)
        else {
            return nil
        }
        self.invocationNumber = number
        self.nonce = nonce
    }

    var description: String { VersionID(high: nonce, low: invocationNumber).rawValue }
}

extension FunctionQueries {
    /// Returns the invocation with that ID, as long as the claim in the ID is still current.
    func invocation(_ id: InvocationID?, of account: AccountID) throws -> Invocation? {
        guard let id, let invocation = try claimedInvocation(of: account, number: id.invocationNumber) else {
            return nil
        }
        return invocation.claim?.nonce == id.nonce ? invocation : nil
    }
}

extension Invocation {
    /// The secret being rotated; nil unless the invocation is a rotation step.
    var secret: SecretReference? { if case .rotationStep(_, let secret, _, _) = purpose { secret } else { nil } }
}

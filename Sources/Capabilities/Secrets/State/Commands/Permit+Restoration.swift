internal import ByteCodec
internal import Crypto
package import State

/// From ``FeatureLevel/v0_10`` on, a permit without accounts marks a write of an operator's restore or undo. A caller's
/// permit always has an account.
extension Permit {
    /// Sets no condition.
    package static let restoration = Permit(accountRevisions: [])

    /// Makes `apply` refuse the write with `accessChanged` if the secret has changed in any way since `changedAt`.
    package static func restoration(of secret: SecretReference, changedAt: Timestamp) -> Permit {
        Permit(accountRevisions: [], resourceFingerprint: Digest(revisionOf: secret, changedAt: changedAt))
    }
}

extension Mutation {
    package var isRestoration: Bool { level >= .v0_10 && permit?.accountRevisions.isEmpty == true }
}

extension SecretVersion {
    /// The author of the versions that an undo writes, also of parameters.
    package static let undoAuthor = "conclave-undo"
}

extension Digest {
    /// `apply` compares this hash, so its encoding must never change.
    init(revisionOf secret: SecretReference, changedAt: Timestamp) {
        var bytes: [UInt8] = []
        bytes.write(secret)
        bytes.write(changedAt)
        self = SHA256.hash(bytes.span.bytes)
    }
}

import ByteCodec
package import Crypto
package import Secrets
internal import State

/// Decides whether a forced replica may overwrite a secret in another region.
///
/// The primary's region decides, because it knows the caller even if accounts are not shared. It fetches the existing
/// secret with a ``NameConflictQuery``, and identifies that secret in the delivery. The remote `apply` replaces only
/// that secret. Implemented by the layer that evaluates policies. Must be thread-safe.
package protocol OverwriteAuthorizer: Sendable {
    /// Evaluates the requester's current permissions.
    func allows(_ requester: [UInt8], toOverwrite secret: SecretAccessAttributes) throws -> Bool

    /// Whether a secret's policy contains any Deny statement.
    func hasDeny(_ policy: String) -> Bool
}

extension SecretAccessAttributes {
    /// A hash of ``fingerprint`` and the ARN suffix, which tells apart secrets of the same name. `apply` compares it,
    /// so its computation must never change.
    package var overwriteDigest: Digest {
        var bytes: [UInt8] = []
        bytes.write(arn.suffix)
        bytes.write(fingerprint)
        return SHA256.hash(bytes.span.bytes)
    }
}

extension PendingDelivery {
    package var key: SecretKey { SecretKey(account: copy.account, name: copy.secret.name) }

    /// Allows the replica to overwrite `conflictingSecret`.
    package mutating func allowOverwrite(of conflictingSecret: SecretAccessAttributes) {
        requester = nil
        guard case .stored(var content) = copy.change else { return }
        content.conflictPolicy = .replace
        content.expectedDigest = conflictingSecret.overwriteDigest
        copy.change = .stored(content)
    }

    /// Sends the replica as if it were not forced.
    ///
    /// - Parameter refusal: The result to record if the name turns out to be taken; nil if the name was free when
    ///   queried.
    package mutating func cancelOverwrite(_ refusal: DeliveryResult?) {
        requester = nil
        self.overwriteRefusal = refusal
    }
}

extension SecretCopy<SecretBytes> {
    /// Whether the copy is forced without having been authorized against the secret that it would replace. Such copies
    /// come from requests that were stored below ``FeatureLevel/v0_9``.
    package var isUncheckedOverwrite: Bool {
        guard case .stored(let content) = change else { return false }
        return content.conflictPolicy == .replace && content.expectedDigest == nil
    }

    /// Stores the copy as if it were not forced.
    package mutating func cancelOverwrite() {
        guard case .stored(var content) = change else { return }
        content.conflictPolicy = .none
        change = .stored(content)
    }
}

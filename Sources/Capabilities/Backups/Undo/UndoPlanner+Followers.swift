internal import Crypto
internal import Keyring
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State
internal import ValueScanning

/// A follower's earlier values may have a password that its owner's rotations have ended since.
extension UndoPlanner {
    struct FollowerValue {
        /// The earlier value, with the login that the owner has after the undo.
        let bytes: SecretBytes
        let hasNewerLogin: Bool
        let isOwnerRotating: Bool
    }

    /// Returns nil unless a rotation lists the secret as a follower, and the version is a URL for that login.
    func followerValue(of version: SecretVersion, in target: SavedSecret) throws -> FollowerValue? {
        for owner in try store.rotations.owners(listing: target.secret.record) {
            guard let value = try target.secret.plaintext(of: version.id, with: store.keyring),
                let login = try valueAfterUndo(of: owner.record.key).flatMap({ try? owner.shape.read($0) }),
                let updated = owner.shape.followerURL(value, of: login)?.follower(of: login)
            else { continue }
            return FollowerValue(
                bytes: updated, hasNewerLogin: !updated.hasSameBytes(as: value),
                isOwnerRotating: owner.rotation.run?.isTest == false)
        }
        return nil
    }

    private func valueAfterUndo(of key: SecretKey) throws -> SecretBytes? {
        let earlier = selection.includes(.secret(key)) ? try history.history(of: key) : nil
        let target = earlier?.summary.laterAuthor == nil ? earlier?.target : nil
        return try (target ?? SavedSecret.load(key, in: store))?.currentValue(store.keyring)
    }
}

extension SavedSecret {
    func currentValue(_ keyring: Keyring) throws -> SecretBytes? {
        try secret.record.version(labelled: .current).flatMap { try secret.plaintext(of: $0.id, with: keyring) }
    }
}

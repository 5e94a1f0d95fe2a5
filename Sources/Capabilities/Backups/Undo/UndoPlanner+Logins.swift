internal import Crypto
internal import Rotation
internal import RotationClient
internal import Secrets
internal import State
internal import ValueScanning

/// A rotation ends the login of the earlier values, but not their other settings.
extension UndoPlanner {
    static let keptLoginNote = "it keeps the login of its last rotation"

    /// Returns the value from before the rotations since the undo's time, with the login of `target`, which is the last
    /// rotated state. Nil if that is the value of `target`, or the cluster cannot tell the login from the rest.
    func valueKeepingLogin(of target: SavedSecret, _ history: ItemHistory<SavedSecret>) throws -> SecretBytes? {
        // The plan's checks of keys are about `target`, so the earlier value must have had the same key.
        guard let earlier = history.beforeRotation, earlier.secret.currentKey == target.secret.currentKey,
            earlier.secret.record.suffix == target.secret.record.suffix,
            let login = try store.rotations.ownedLogin(in: target.secret.record), login.role == .owner,
            let shape = login.shape, let rotated = try target.currentValue(store.keyring), shape.holdsLogin(rotated),
            let value = try earlier.currentValue(store.keyring).map({ shape.keepingLogin(of: rotated, in: $0) })
        else { return nil }
        return value.count > SecretValueInput.byteCountMax || value.hasSameBytes(as: rotated) ? nil : value
    }
}

internal import API
package import JSON
internal import LMDB
internal import Secrets
package import State

/// What API responses say about the database login of a rotated secret.
package struct LoginReport: Sendable {
    private let status: LoginStatus?
    private let lastLoginAt: Timestamp?
    private let loginDiffers: Bool
    private let lockoutCause: LockoutCause?
    /// Whether a built-in function rotates a login that applications share, or will go on to when it is resumed.
    private let isShared: Bool
    private let checksWrites: Bool
    /// Whether a test that somebody has asked for is under way, which may stand for the check of a write.
    private let isTesting: Bool

    package init(of report: RotationReport, at now: Timestamp, in store: StateStore) throws {
        let rotation = report.rotation
        let isPrimary = report.record.primaryRegion == nil
        status = rotation.login
        loginDiffers = isPrimary && rotation.settings?.isEnabled == true && rotation.loginDifference != nil
        // A replica's own evidence dates from before a takeover.
        lastLoginAt = isPrimary ? rotation.evidence?.passedAt : nil
        isTesting = rotation.run?.isTest == true || rotation.check != nil
        (lockoutCause, isShared, checksWrites) = try store.environment.read { txn in
            let isInForce = rotation.isEnabledOrDormant || rotation.run?.isTest == false
            let isShared = try isInForce && store.rotations.rotatesSharedLogin(rotation, in: txn)
            guard isPrimary else { return (nil, isShared, false) }
            return (
                try store.rotations.lockoutCause(of: rotation, at: now, in: txn), isShared,
                try store.rotations.watchesLogin(of: rotation, at: try store.level(in: txn), in: txn)
            )
        }
    }

    /// - Parameter prefix: Begins each member's name.
    package func write(to json: inout JSONWriter, prefix: String = "") {
        func flag(_ name: String) {
            json.name(prefix + name)
            json.bool(true)
        }
        func member(_ name: String, _ text: String) {
            json.name(prefix + name)
            json.string(text)
        }
        if isShared { flag("SharedLogin") }
        if checksWrites { flag("ChecksLogin") }
        if let lastLoginAt, prefix.isEmpty { json.member("LastLoginDate", lastLoginAt) }
        if loginDiffers { flag("LoginDiffers") }
        if let lockoutCause {
            flag("LockedOut")
            member("LockoutCause", lockoutCause.rawValue)
        }
        guard let status else { return }
        if status.isAfterRecovery {
            member("Login", status.verdict == .refused ? "refused" : "unchecked")
        } else if status.awaitsCheck || isTesting {
            member("LoginCheck", "pending")
        } else if status.lockedOutSince == nil {
            member("LoginCheck", "failed")
        }
    }
}

package import LMDB
package import State

// Lets a switch-over between regions wait for running rotations, and keep new ones from starting.

/// Why a rotation keeps its secret from moving to another region.
package enum RotationActivity {
    case running
    /// An attempt has failed, and the rotation is retried until it succeeds or is abandoned.
    case failing
    /// A restore or an unverified login holds the rotation.
    case held
}

extension SecretRotation {
    /// Whether a rotation or test is unfinished and will continue, or its function may still be running.
    fileprivate var isActive: Bool { invocation != nil || run.map { $0.phase != .paused } ?? false }
}

extension RotationQueries {
    package func hasActiveRotation(ofSecret number: UInt64, in txn: borrowing some Transaction & ~Copyable) throws
        -> Bool
    {
        try rotation(of: number, in: txn)?.isActive == true
    }

    /// Returns the rotations that are active, or held by a restore or an unverified login.
    package func activeOrHeld(in txn: borrowing some Transaction & ~Copyable) throws
        -> [(secretNumber: UInt64, activity: RotationActivity)]
    {
        let isPaused = try !store.workPermissions(in: txn).rotate.isAllowed
        var rotations: [(secretNumber: UInt64, activity: RotationActivity)] = []
        try store.scan(SecretRotation.all, in: txn) { key, rotation in
            let isHeld = rotation.login?.holdsRotation == true || isPaused && rotation.settings?.isEnabled == true
            if isHeld || rotation.isActive, let number = StateKeys.number(decoding: key.bytes.span.bytes) {
                let isFailing = rotation.run.map { $0.failureCount > 0 && $0.phase != .paused } ?? false
                rotations.append((number, isHeld ? .held : isFailing ? .failing : .running))
            }
            return .continue
        }
        return rotations
    }
}

extension Transition {
    /// Whether the mutation may start a rotation or test of the secret, instead of continuing or ending an active one.
    package func startsRotation(ofSecret number: UInt64, in txn: borrowing WriteTransaction) throws -> Bool {
        switch (mutation.command.value as? SecretRotationCommand)?.command {
        case .rotate, .test, .startIfDue, .resumeDormant:
            try !store.rotations.hasActiveRotation(ofSecret: number, in: txn)
        default: false
        }
    }
}
